// The least work for heartbeats: wakes each 80 ms, decrypts what the others have sent, and encrypts and sends as much to
// all. The floor for a daemon's idle time.
// beater INTERFACE
#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <openssl/evp.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

enum { interval_nanoseconds = 80 * 1000 * 1000, port = 7480 };

// As long as a heartbeat of lbd.
struct beat {
    uint8_t version, nonce[12], text[39], tag[16];
};

// Encrypts or decrypts in place. Returns whether that succeeded, which for decryption means that the tag is right.
static int crypt_beat(EVP_CIPHER_CTX *cipher, struct beat *beat, int encrypts) {
    int length;
    return EVP_CipherInit_ex(cipher, NULL, NULL, NULL, beat->nonce, encrypts) &&
           EVP_CipherUpdate(cipher, beat->text, &length, beat->text, sizeof beat->text) &&
           (encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_SET_TAG, sizeof beat->tag, beat->tag)) &&
           EVP_CipherFinal_ex(cipher, beat->text, &length) &&
           (!encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, sizeof beat->tag, beat->tag));
}

static int fail(const char *what) {
    perror(what);
    return 1;
}

int main(int count, char **words) {
    if (count != 2) {
        fputs("usage: beater INTERFACE\n", stderr);
        return 2;
    }
    // The group for experiments on one link (RFC 4727), as lbd uses it, with a port of its own.
    struct sockaddr_in group = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(0xE00000FE)};
    struct ip_mreqn place = {.imr_multiaddr = group.sin_addr, .imr_ifindex = (int)if_nametoindex(words[1])};
    int off = 0;
    int opened = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    if (bind(opened, (struct sockaddr *)&group, sizeof group) != 0) return fail("bind");
    if (setsockopt(opened, IPPROTO_IP, IP_ADD_MEMBERSHIP, &place, sizeof place) != 0) return fail("join");
    if (setsockopt(opened, IPPROTO_IP, IP_MULTICAST_IF, &place, sizeof place) != 0) return fail("interface");
    if (setsockopt(opened, IPPROTO_IP, IP_MULTICAST_LOOP, &off, sizeof off) != 0) return fail("loop");
    int timer = timerfd_create(CLOCK_BOOTTIME, 0);
    struct itimerspec pace = {{0, interval_nanoseconds}, {0, interval_nanoseconds}};
    if (timerfd_settime(timer, 0, &pace, NULL) != 0) return fail("timer");
    // Nothing here is secret, so the key and the nonce are zeros.
    static const uint8_t key[32];
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    if (!EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), NULL, key, NULL, 1)) return fail("cipher");
    uint64_t times;
    while (read(timer, &times, sizeof times) == sizeof times) {
        struct beat beat;
        while (recv(opened, &beat, sizeof beat, 0) > 0) {
            if (!crypt_beat(cipher, &beat, 0)) return fail("decrypt");
        }
        memset(&beat, 0, sizeof beat);
        if (!crypt_beat(cipher, &beat, 1)) return fail("encrypt");
        if (sendto(opened, &beat, sizeof beat, 0, (struct sockaddr *)&group, sizeof group) < 0) return fail("send");
    }
    return fail("timer");
}
