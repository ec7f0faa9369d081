#include "disk/damage.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static _Thread_local bool was_met;

void damage_report(damage_record *d, damage_kind kind, const char *format, ...) {
        was_met |= kind == DAMAGE_PAGE;
        (void) pthread_mutex_lock(&d->mutex);
        if (kind > atomic_load(&d->kind)) {
                va_list arguments;
                va_start(arguments, format);
                (void) vsnprintf(d->text, sizeof d->text, format, arguments);
                va_end(arguments);
                atomic_store(&d->kind, kind);
        }
        (void) pthread_mutex_unlock(&d->mutex);
}

void damage_dismiss(damage_record *d) {
        (void) pthread_mutex_lock(&d->mutex);
        if (atomic_load(&d->kind) <= DAMAGE_STRUCTURE)
                atomic_store(&d->kind, DAMAGE_NONE);
        (void) pthread_mutex_unlock(&d->mutex);
}

void damage_clear(damage_record *d) { atomic_store(&d->kind, DAMAGE_NONE); }

damage_kind damage_get(damage_record *d, char ret_text[DAMAGE_TEXT_BYTES]) {
        if (ret_text == NULL || atomic_load(&d->kind) == DAMAGE_NONE)
                return atomic_load(&d->kind);
        (void) pthread_mutex_lock(&d->mutex);
        const damage_kind kind = atomic_load(&d->kind);
        memcpy(ret_text, d->text, sizeof d->text);
        (void) pthread_mutex_unlock(&d->mutex);
        return kind;
}

bool damage_was_met(bool clear) {
        const bool met = was_met;
        was_met &= !clear;
        return met;
}
