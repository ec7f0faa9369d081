#include "execute/crash.h"

#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>

#include "disk/thread_pool.h"

enum { HANDLER_STACK_BYTES = 32 * 1024 };

static volatile uint64_t *noted;
static _Atomic(volatile uint64_t *) writers[THREAD_POOL_THREADS_MAX]; /* notes of the named databases being written */
static _Thread_local _Atomic(volatile uint64_t *) *writing;           /* this thread's place among them */
static _Thread_local obstacle_thread self;
static _Thread_local const Rq__Request *reading;
static _Thread_local uint8_t handler_stack[HANDLER_STACK_BYTES];

/* This is FNV-1a. It must be simple enough for a signal handler. */
static uint64_t mix(uint64_t hash, const void *data, size_t size) {
        const uint8_t *bytes = data;
        for (size_t i = 0; i < size; i++)
                hash = (hash ^ bytes[i]) * UINT64_C(0x100000001b3);
        return (hash ^ size) * UINT64_C(0x100000001b3);
}

static uint64_t mix_value(uint64_t hash, const Rq__Value *value) {
        if (value == NULL)
                return mix(hash, NULL, 0);
        hash = mix(hash, &value->kind_case, sizeof value->kind_case);
        switch (value->kind_case) {
        case RQ__VALUE__KIND_INTEGER: return mix(hash, &value->integer, sizeof value->integer);
        case RQ__VALUE__KIND_REAL: return mix(hash, &value->real, sizeof value->real);
        case RQ__VALUE__KIND_TEXT: return mix(hash, value->text.data, value->text.len);
        case RQ__VALUE__KIND_BLOB: return mix(hash, value->blob.data, value->blob.len);
        default: return hash;
        }
}

/* Names a query by what it runs, whoever asks for it. Never 0. */
static uint64_t name_of(const Rq__Request *query) {
        uint64_t hash = UINT64_C(0xcbf29ce484222325);
        for (size_t i = 0; i < query->n_statements; i++) {
                const Rq__Statement *s = query->statements[i];
                hash = mix(hash, s->sql.data, s->sql.len);
                for (size_t k = 0; k < s->n_parameters; k++)
                        hash = mix_value(mix(hash, s->parameters[k]->name.data, s->parameters[k]->name.len),
                                         s->parameters[k]->value);
        }
        return hash | 1;
}

bool crash_is_known(const volatile uint64_t *notes, const Rq__Request *query) {
        bool any = false;
        for (int i = 0; i < NOTE_READS && notes != NULL; i++)
                any |= notes[NOTE_READ + i] != 0;
        if (!any)
                return false;
        const uint64_t name = name_of(query);
        for (int i = 0; i < NOTE_READS; i++)
                if (notes[NOTE_READ + i] == name)
                        return true;
        return false;
}

void crash_excuse_others(const volatile uint64_t *culprit) {
        if (noted != NULL && noted != culprit)
                noted[NOTE_FORGIVEN] = 1;
        for (size_t i = 0; i < THREAD_POOL_THREADS_MAX; i++) {
                volatile uint64_t *notes = atomic_load(&writers[i]);
                if (notes != NULL && notes != culprit)
                        notes[NOTE_FORGIVEN] = 1;
        }
}

void crash_writing(volatile uint64_t *notes) {
        if (writing != NULL)
                atomic_store(writing, NULL);
        writing = NULL;
        for (size_t i = 0; i < THREAD_POOL_THREADS_MAX && notes != NULL && writing == NULL; i++) {
                volatile uint64_t *none = NULL;
                if (atomic_compare_exchange_strong(&writers[i], &none, notes))
                        writing = &writers[i];
        }
}

/* SA_RESETHAND is set. So when this handler returns, the signal comes again, and has its default
 * effect. */
static void on_signal(int number) {
        volatile uint64_t *notes = noted;
        volatile uint64_t *named = writing != NULL ? atomic_load(writing) : NULL;
        (void) number;
        crash_excuse_others(named != NULL ? named : notes);
        if (named != NULL)
                named[NOTE_CRASHED] = OBSTACLE_WRITER;
        if (notes == NULL)
                return;
        notes[NOTE_CRASHED] = reading != NULL ? OBSTACLE_READER : self != 0 ? self : OBSTACLE_OTHER;
        if (reading == NULL)
                return;
        for (int i = NOTE_READS - 1; i > 0; i--)
                notes[NOTE_READ + i] = notes[NOTE_READ + i - 1];
        notes[NOTE_READ] = name_of(reading);
}

void crash_watch(volatile uint64_t *notes) {
        static const int signals[] = { SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL };
        noted = notes;
        for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++) {
                struct sigaction now, new = { .sa_handler = on_signal, .sa_flags = (int) (SA_RESETHAND | SA_ONSTACK) };
                (void) sigemptyset(&new.sa_mask);
                if (sigaction(signals[i], NULL, &now) == 0 && now.sa_handler == SIG_DFL)
                        (void) sigaction(signals[i], &new, NULL);
        }
}

void crash_thread_begin(obstacle_thread thread) {
        stack_t now, new = { .ss_sp = handler_stack, .ss_size = sizeof handler_stack };
        self = thread;
        if (sigaltstack(NULL, &now) == 0 && (now.ss_flags & SS_DISABLE) != 0)
                (void) sigaltstack(&new, NULL);
}

void crash_reading(const Rq__Request *query) { reading = query; }
