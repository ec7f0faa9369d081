/* The function that libgcc's unwinder takes from glibc 2.35, for systems with an older one. libzmq is written in C++,
 * so the one file contains the unwinder. */
#include <dlfcn.h>
#include <link.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct search {
        uintptr_t address;
        struct dl_find_object *result;
} search;

/* The unwinder reads only dlfo_eh_frame on amd64 and arm64. */
static int visit(struct dl_phdr_info *object, size_t size, void *arg) {
        const search *s = arg;
        void *eh_frame = NULL;
        bool contains = false;
        (void) size;
        for (size_t i = 0; i < object->dlpi_phnum; i++) {
                const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
                const uintptr_t start = object->dlpi_addr + segment->p_vaddr;
                contains |= segment->p_type == PT_LOAD && s->address - start < segment->p_memsz;
                if (segment->p_type == PT_GNU_EH_FRAME)
                        eh_frame = (void *) start;
        }
        if (contains)
                *s->result = (struct dl_find_object) { .dlfo_eh_frame = eh_frame };
        return contains;
}

__attribute__((used, visibility("hidden"))) int _dl_find_object(void *address, struct dl_find_object *result) {
        return dl_iterate_phdr(visit, &(search) { (uintptr_t) address, result }) != 0 ? 0 : -1;
}
