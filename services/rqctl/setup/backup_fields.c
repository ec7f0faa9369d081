#include "setup/backup_fields.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "json/json_file.h"
#include "json/variables.h"

static void json_freep(json_t **value) { json_decref(*value); }

static void copy_text(char to[static PATH_MAX], const json_t *object, const char *member) {
        (void) snprintf(to, PATH_MAX, "%s", json_string_value(json_object_get(object, member)) ?: "");
}

rq_err backup_fields_read(const char *name, rq_bytes text, backup_fields *ret_fields, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf expanded = {0}, unset = {0};
        RQ_CLEANUP(json_freep) json_t *root = NULL;
        const rq_err r = variables_expand(text, &expanded, &unset)
                         ?: json_file_parse(name, rq_buf_bytes(&expanded), &root, problem);
        if (r < 0)
                return r;
        const json_t *sub = json_object_get(root, "sub");
        const char *type = json_string_value(json_object_get(root, "type"));
        if (type == NULL || !json_is_object(sub))
                return rq_buf_printf(problem, "%s is not a backup configuration: it needs \"type\" and \"sub\". See "
                                              "rq-backup(8)", name) ?: RQ_ECONFIG;
        ret_fields->is_directory = strcmp(type, "file") == 0;
        copy_text(ret_fields->directory, ret_fields->is_directory ? sub : NULL, "dir");
        copy_text(ret_fields->key_files[0], root, "encryption_key_file");
        copy_text(ret_fields->key_files[1], sub, "credentials_path");
        copy_text(ret_fields->key_files[2], sub, "ca_file");
        return RQ_OK;
}
