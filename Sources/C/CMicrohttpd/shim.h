// libmicrohttpd, with typed doors for its variadic functions, which Swift cannot call, and for its constants, whose names in
// Swift differ from version to version.
#pragma once
#include <microhttpd.h>

// A server on `listener`, which it closes at its end. It has no thread: the caller watches its epoll descriptor.
static inline struct MHD_Daemon *lbd_http_start(
    int listener, MHD_AccessHandlerCallback answer, MHD_NotifyConnectionCallback notify, void *context,
    unsigned int connections, unsigned int connections_per_address, size_t memory_bytes, unsigned int idle_seconds
) {
    return MHD_start_daemon(
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME, 0, NULL, NULL, answer, context,
        MHD_OPTION_LISTEN_SOCKET, listener,
        MHD_OPTION_NOTIFY_CONNECTION, notify, context,
        MHD_OPTION_CONNECTION_LIMIT, connections,
        MHD_OPTION_PER_IP_CONNECTION_LIMIT, connections_per_address,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, memory_bytes,
        MHD_OPTION_CONNECTION_TIMEOUT, idle_seconds,
        MHD_OPTION_END);
}
// The descriptor that is readable when `MHD_run` has something to do; -1 if there is none.
static inline int lbd_http_epoll(struct MHD_Daemon *daemon) {
    const union MHD_DaemonInfo *info = MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_EPOLL_FD);
    return info ? info->epoll_fd : -1;
}
// The descriptor of a connection; -1 if it has none.
static inline int lbd_http_socket(struct MHD_Connection *connection) {
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    return info ? info->connect_fd : -1;
}
// An answer with a copy of these bytes.
static inline struct MHD_Response *lbd_http_response(size_t count, const void *bytes) {
    return MHD_create_response_from_buffer(count, (void *)bytes, MHD_RESPMEM_MUST_COPY);
}
// A header of the request; NULL if it is missing.
static inline const char *lbd_http_header(struct MHD_Connection *connection, const char *name) {
    return MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
}
// Whether a notification is that of a new connection, and not that of its end.
static inline int lbd_http_is_start(enum MHD_ConnectionNotificationCode code) {
    return code == MHD_CONNECTION_NOTIFY_STARTED;
}
// Milliseconds until `MHD_run` is to be called although nothing happens; -1 for never.
static inline long long lbd_http_wait(struct MHD_Daemon *daemon) {
    MHD_UNSIGNED_LONG_LONG milliseconds;
    if (MHD_get_timeout(daemon, &milliseconds) != MHD_YES) return -1;
    return milliseconds > 60000 ? 60000 : (long long)milliseconds;
}
static const enum MHD_Result lbd_http_yes = MHD_YES;
static const enum MHD_Result lbd_http_no = MHD_NO;
