/* The syntax of one line of rq.conf, which client profiles share: name = value # comment */
#ifndef RQ_CONFIG_LINE_H
#define RQ_CONFIG_LINE_H

typedef struct config_line {
        enum { CONFIG_LINE_BLANK, CONFIG_LINE_SETTING, CONFIG_LINE_NO_VALUE, CONFIG_LINE_OPEN_QUOTE } kind;
        const char *name;  /* CONFIG_LINE_NO_VALUE: the whole line */
        const char *value; /* only of a setting */
        const char *doubt; /* advice if the value seems to use another program's quotes or comments; or NULL */
} config_line;

/* Modifies the line. The result points into it. */
config_line config_line_split(char *line);

/* Removes the blanks around the text, in place. */
char *config_trim(char *text);

#endif
