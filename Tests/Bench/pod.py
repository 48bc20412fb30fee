"""A pod's web server on port 8080. Unlike `lab.web` it keeps connections open, and is a process that can be killed."""

import asyncio
import contextlib


async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Answers each request of a connection. The header `Pod` has the pod's address."""
    pod = writer.get_extra_info("sockname")[0]
    response = f"HTTP/1.1 200 OK\r\nPod: {pod}\r\nContent-Length: 6\r\n\r\nhello\n".encode()
    with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError):
        while await reader.readuntil(b"\r\n\r\n"):
            writer.write(response)


async def serve() -> None:
    """Serves until the process is killed."""
    await (await asyncio.start_server(answer, "0.0.0.0", 8080)).serve_forever()


if __name__ == "__main__":
    asyncio.run(serve())
