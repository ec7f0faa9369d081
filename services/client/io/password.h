/* Reads a password from the controlling terminal, without echo. */
#ifndef RQ_CLIENT_IO_PASSWORD_H
#define RQ_CLIENT_IO_PASSWORD_H

/* The caller frees the result. NULL: there is no terminal, or its input has ended. */
char *password_ask(const char *question);

#endif
