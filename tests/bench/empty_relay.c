/* A server that only passes a request from process to process: no server of that shape can be faster (report.py).
 * Usage: empty_relay PATH FILE. PATH has a small letter for each process that the request visits. It begins and ends
 * with the one that speaks HTTP. Behind a '*' the request has been written to FILE and synced.
 * Requests take turns on paths that commas separate. Prints its port. */
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum { LETTERS = 26, RECORD_BYTES = 232, FILE_BYTES = 4 * 1024 * 1024 };

static const char *path;
static int file, inbox[LETTERS][2];

static void need(bool done, const char *what) {
        if (!done) {
                perror(what);
                exit(1);
        }
}

/* As the log has it: a sync changes no size. */
static void fill_file(const char *name) {
        static const char zeros[4096];
        file = open(name, O_RDWR | O_CREAT | O_TRUNC, 0600);
        for (size_t at = 0; at < FILE_BYTES; at += sizeof zeros)
                need(write(file, zeros, sizeof zeros) == sizeof zeros, name);
        need(fsync(file) == 0, name);
}

static void make_durable(void) {
        static const char record[RECORD_BYTES] = "a record";
        static off_t offset;
        need(pwrite(file, record, sizeof record, offset) == sizeof record && fdatasync(file) == 0, "a record");
        offset = (offset + RECORD_BYTES) % (FILE_BYTES - RECORD_BYTES);
}

/* Does this process's part at a place of the path, and hands the request on. False: the path ends here. */
static bool visit(uint8_t place) {
        if (path[++place] == '*') {
                make_durable();
                place++;
        }
        if (path[place] == '\0' || path[place] == ',')
                return false;
        need(write(inbox[path[place] - 'a'][1], &place, 1) == 1, "the next process");
        return true;
}

static uint8_t await_request(char letter) {
        uint8_t place;
        need(read(inbox[letter - 'a'][0], &place, 1) == 1, "the process before");
        return place;
}

static void start_others(void) {
        for (char letter = 'a'; letter <= 'z'; letter++)
                need(socketpair(AF_UNIX, SOCK_STREAM, 0, inbox[letter - 'a']) == 0, "socketpair");
        for (char letter = 'a'; letter <= 'z'; letter++) {
                if (letter == path[0] || strchr(path, letter) == NULL || fork() != 0)
                        continue;
                need(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0, "prctl");
                for (;;)
                        (void) visit(await_request(letter));
        }
}

/* One client at a time, whose request comes in one piece. */
static void serve(int client) {
        static const char answer[] = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}";
        char request[4096];
        const char *comma = NULL;
        while (recv(client, request, sizeof request, 0) > 0) {
                uint8_t place = comma != NULL ? (uint8_t) (comma + 1 - path) : 0;
                comma = strchr(path + place, ',');
                while (visit(place))
                        place = await_request(path[0]);
                (void) send(client, answer, sizeof answer - 1, MSG_NOSIGNAL);
        }
        (void) close(client);
}

int main(int count, char **words) {
        struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        socklen_t size = sizeof address;
        if (count != 3 || strlen(words[1]) > UINT8_MAX) {
                (void) fputs("usage: empty_relay PATH FILE\n", stderr);
                return 2;
        }
        path = words[1];
        fill_file(words[2]);
        start_others();
        const int listener = socket(AF_INET, SOCK_STREAM, 0);
        need(bind(listener, (struct sockaddr *) &address, size) == 0 && listen(listener, 8) == 0 &&
             getsockname(listener, (struct sockaddr *) &address, &size) == 0, "listen");
        need(printf("%u\n", ntohs(address.sin_port)) > 0 && fflush(stdout) == 0, "the port");
        for (;;)
                serve(accept(listener, NULL, NULL));
}
