#include "auth/password_thread.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "share/fair_queue.h"
#include "users/password.h"

typedef struct job {
        fair_entry turn;
        rq_list node;                     /* of done */
        uint64_t id;
        bool fits;                        /* or: it was hashed */
        password_hashed *on_hashed;       /* NULL: it is checked */
        size_t hash_bytes, password_size; /* hash with its NUL, then the password */
        char text[];
} job;

struct password_thread {
        pthread_t thread;
        pthread_mutex_t lock;     /* of what follows, up to stop */
        pthread_cond_t wanted;
        fair_queue first, todo;   /* by address; first comes before todo */
        rq_list done;
        bool stop;
        bool running;             /* the loop's from here on */
        size_t count;
        rq_wake wake;
        void (*on_checked)(void *arg, uint64_t job, bool fits);
        void *arg;
};

static void job_free(job *j) {
        explicit_bzero(j->text, j->hash_bytes + j->password_size);
        free(j);
}

static job *first_of(rq_list *list) {
        if (rq_list_empty(list))
                return NULL;
        rq_list *node = list->next;
        rq_list_remove(node);
        return RQ_LIST_ENTRY(node, job, node);
}

static job *next_job(password_thread *t) {
        fair_entry *e = fair_queue_pop(t->first.count > 0 ? &t->first : &t->todo, NULL, NULL);
        return e != NULL ? RQ_LIST_ENTRY(e, job, turn) : NULL;
}

static void *work(void *arg) {
        password_thread *t = arg;
        (void) pthread_mutex_lock(&t->lock);
        while (!t->stop) {
                job *j = next_job(t);
                if (j == NULL) {
                        (void) pthread_cond_wait(&t->wanted, &t->lock);
                        continue;
                }
                (void) pthread_mutex_unlock(&t->lock);
                const rq_bytes password = rq_bytes_of(j->text + j->hash_bytes, j->password_size);
                j->fits = j->on_hashed != NULL ? rq_password_hash(password, j->text)
                                               : rq_password_fits_hash(j->text, password);
                (void) pthread_mutex_lock(&t->lock);
                rq_list_append(&t->done, &j->node);
                rq_wake_signal(&t->wake);
        }
        (void) pthread_mutex_unlock(&t->lock);
        return NULL;
}

static void on_wake(void *arg) {
        password_thread *t = arg;
        for (;;) {
                (void) pthread_mutex_lock(&t->lock);
                job *j = first_of(&t->done);
                (void) pthread_mutex_unlock(&t->lock);
                if (j == NULL)
                        return;
                t->count--;
                if (j->on_hashed != NULL)
                        j->on_hashed(t->arg, j->id, j->fits ? j->text : NULL);
                else
                        t->on_checked(t->arg, j->id, j->fits);
                job_free(j);
        }
}

rq_err password_thread_new(rq_loop *loop, void (*on_checked)(void *arg, uint64_t job, bool fits), void *arg,
                           password_thread **ret_thread) {
        password_thread *t = calloc(1, sizeof *t);
        if (t == NULL)
                return RQ_ENOMEM;
        fair_queue_init(&t->first);
        fair_queue_init(&t->todo);
        rq_list_init(&t->done);
        t->on_checked = on_checked;
        t->arg = arg;
        (void) pthread_mutex_init(&t->lock, NULL);
        (void) pthread_cond_init(&t->wanted, NULL);
        rq_err r = rq_wake_init(&t->wake, loop, on_wake, t);
        if (r >= 0) {
                int error = pthread_create(&t->thread, NULL, work, t);
                t->running = error == 0;
                r = error == 0 ? RQ_OK : rq_err_from_errno(error);
                if (t->running)
                        (void) pthread_setname_np(t->thread, "passwords");
        } else {
                t->wake = (rq_wake) { .fd = -1 };
        }
        if (r < 0) {
                (void) password_thread_free(t);
                return r;
        }
        *ret_thread = t;
        return RQ_OK;
}

password_thread *password_thread_free(password_thread *t) {
        if (t == NULL)
                return NULL;
        if (t->running) {
                (void) pthread_mutex_lock(&t->lock);
                t->stop = true;
                (void) pthread_cond_signal(&t->wanted);
                (void) pthread_mutex_unlock(&t->lock);
                (void) pthread_join(t->thread, NULL);
        }
        for (job *j; (j = next_job(t)) != NULL || (j = first_of(&t->done)) != NULL;)
                job_free(j);
        fair_queue_done(&t->first);
        fair_queue_done(&t->todo);
        rq_wake_done(&t->wake);
        (void) pthread_cond_destroy(&t->wanted);
        (void) pthread_mutex_destroy(&t->lock);
        free(t);
        return NULL;
}

static rq_err submit(password_thread *t, uint64_t id, const char *hash, rq_bytes password,
                     const password_claim *claim, password_hashed *on_hashed) {
        size_t hash_bytes = on_hashed != NULL ? RQ_PASSWORD_HASH_BYTES : strlen(hash) + 1;
        if (t->count >= PASSWORD_JOBS_MAX)
                return RQ_EFULL;
        job *j = malloc(sizeof *j + hash_bytes + password.size);
        if (j == NULL)
                return RQ_ENOMEM;
        *j = (job) { .id = id, .on_hashed = on_hashed, .hash_bytes = hash_bytes, .password_size = password.size };
        memcpy(j->text, hash, strlen(hash) + 1);
        if (password.size > 0)
                memcpy(j->text + hash_bytes, password.data, password.size);
        t->count++;
        (void) pthread_mutex_lock(&t->lock);
        fair_queue_push(claim->known ? &t->first : &t->todo, &j->turn, claim->address);
        (void) pthread_cond_signal(&t->wanted);
        (void) pthread_mutex_unlock(&t->lock);
        return RQ_OK;
}

rq_err password_thread_check(password_thread *t, uint64_t id, const char *hash, rq_bytes password,
                             const password_claim *claim) {
        return submit(t, id, hash, password, claim, NULL);
}

rq_err password_thread_hash(password_thread *t, uint64_t id, rq_bytes password, password_hashed *on_hashed) {
        return submit(t, id, "", password, &(password_claim) {0}, on_hashed);
}
