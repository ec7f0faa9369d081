#include "http/trust.h"

#include <dirent.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tls/system_ca.h"

static const char *variable(const char *name) {
        const char *value = getenv(name);
        return value != NULL && value[0] != '\0' ? value : NULL;
}

/* Files with other content are passed over. */
static void add_folder(X509_STORE *store, const char *path) {
        char file[4096];
        DIR *folder = opendir(path);
        const struct dirent *entry;
        while (folder != NULL && (entry = readdir(folder)) != NULL)
                if (entry->d_name[0] != '.' &&
                    (size_t) snprintf(file, sizeof file, "%s/%s", path, entry->d_name) < sizeof file)
                        (void) X509_STORE_load_file(store, file);
        if (folder != NULL)
                (void) closedir(folder);
        ERR_clear_error();
}

/* libcurl's own way to name a folder wants the links in it that "openssl rehash" makes. */
void rq_trust_add_directories(SSL_CTX *context) {
        char path[4096];
        for (const char *at = variable("SSL_CERT_DIR"); at != NULL && *at != '\0';) {
                const size_t size = strcspn(at, ":");
                if (size > 0 && size < sizeof path) {
                        (void) snprintf(path, sizeof path, "%.*s", (int) size, at);
                        add_folder(SSL_CTX_get_cert_store(context), path);
                }
                at += size + (at[size] == ':');
        }
}

void rq_trust_environment(CURL *curl) {
        const char *file = variable("SSL_CERT_FILE") ?: rq_system_ca_file();
        if (file != NULL)
                (void) curl_easy_setopt(curl, CURLOPT_CAINFO, file);
        if (variable("SSL_CERT_DIR") != NULL)
                (void) curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
}
