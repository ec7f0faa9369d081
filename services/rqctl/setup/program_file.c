#include "setup/program_file.h"

#include <elf.h>
#include <fcntl.h>
#include <openssl/sha.h>

#include "base/hex.h"
#include "setup/cluster_directory.h"

#define SETUP_SECTION ".rq_setup"

/* Empty if the range is not in the file. */
static rq_bytes range_of(rq_bytes file, uint64_t offset, uint64_t size) {
        return offset <= file.size && size <= file.size - offset ? rq_bytes_of(file.data + offset, size)
                                                                 : (rq_bytes) {0};
}

static Elf64_Shdr section_at(rq_bytes table, size_t index) {
        Elf64_Shdr section = {0};
        if (index < table.size / sizeof section)
                memcpy(&section, table.data + index * sizeof section, sizeof section);
        return section;
}

static const char *find_setup(rq_bytes file, const Elf64_Ehdr *header) {
        const rq_bytes table = range_of(file, header->e_shoff, header->e_shnum * sizeof(Elf64_Shdr));
        const Elf64_Shdr of_names = section_at(table, header->e_shstrndx);
        const rq_bytes names = range_of(file, of_names.sh_offset, of_names.sh_size);
        for (size_t i = 0; i < header->e_shnum; i++) {
                const Elf64_Shdr section = section_at(table, i);
                const rq_bytes text = range_of(file, section.sh_offset, section.sh_size);
                if (rq_bytes_equal(range_of(names, section.sh_name, sizeof SETUP_SECTION),
                                   rq_bytes_of(SETUP_SECTION, sizeof SETUP_SECTION)))
                        return text.size > 0 && text.data[text.size - 1] == '\0' ? (const char *) text.data : NULL;
        }
        return NULL;
}

static bool parse(program_file *program) {
        Elf64_Ehdr header;
        if (program->content.size < sizeof header)
                return false;
        memcpy(&header, program->content.data, sizeof header);
        if (memcmp(header.e_ident, ELFMAG, SELFMAG) != 0 || header.e_ident[EI_CLASS] != ELFCLASS64 ||
            (header.e_machine != EM_X86_64 && header.e_machine != EM_AARCH64))
                return false;
        const char *setup = find_setup(rq_buf_bytes(&program->content), &header);
        const char *line = setup != NULL ? strstr(setup, "\nversion=") : NULL;
        if (line == NULL || sscanf(line, "\nversion=%31[0-9.]", program->version) != 1)
                return false;
        program->setup = setup;
        program->architecture = header.e_machine == EM_X86_64 ? "x86_64" : "aarch64";
        return true;
}

bool program_file_read(session *s, const char *path, program_file *program) {
        uint8_t sum[SHA256_DIGEST_LENGTH];
        if (!cluster_file_read(s, AT_FDCWD, path, &program->content))
                return false;
        if (!parse(program)) {
                session_error(s, "%s is not rq's one file, or is incomplete. Pass bin/rqd from the tarball of rq 0.7 "
                                 "or later, or build it with packaging/one-file", path);
                return false;
        }
        (void) SHA256(program->content.data, program->content.size, sum);
        rq_hex_write(sum, sizeof sum, program->sha256);
        return true;
}

void program_file_done(program_file *program) {
        rq_buf_done(&program->content);
        *program = (program_file) {0};
}
