/* CSV and JSON as people, spreadsheets and programs write them, in pieces of any size: which rows the store gets. */
#include "loaded_text.h"

static void test_csv(void **state) {
        (void) state;
        gives("id,name\n1,Zoë\n2,\"a, \"\"b\"\"\nc\"\n3,\n", "2('1','Zoë') 3('2','a, \"b\"\nc') 5('3',~) id:i,name:t");
        gives("id;name\r\n1;a,b\r\n2;c,d", "2('1','a,b') 3('2','c,d') id:i,name:t");
        gives("id\tname\r1\ta\r2\tb\r", "2('1','a') 3('2','b') id:i,name:t"); /* old Macs */
        gives("sep=|\r\nid|name\r\n1|\"\"\r\n", "3('1','') id:i,name:t");
        gives("1,2\n3,4\n", "1('1','2') 2('3','4') unnamed c1:i,c2:i");
        gives("name\nann\n\nbob\n", "2('ann') 4('bob') unsure name:t");
        gives("Sales of 2024,,\n,,\nday,sum,\n2024-01-02,1.5,\n,,\n2024-01-03,2,\n",
              "4('2024-01-02','1.5') 6('2024-01-03','2') day:t,sum:r");
        gives("a,b\n1,2,3\n1\n\"x\"y,2\n1,2,,\n",
              "2!3 values, where there are 2 columns 3!1 value, where there are 2 columns "
              "4!text follows a closing quote: write a quote inside a value as \"\" 5('1','2') a:i,b:i");
        gives("a,b\n1,\"2\n3", "line 2: a quote opens a value, and none closes it");
        gives("id, name, x\n1, \"a, b\", 2.5\n  \n", "2('1','a, b','2.5') id:i,name:t,x:r");
        gives("\"id\",\"name\"\n1, b\n", "2('1',' b') id:i,name:t");
        gives("\"id\",\"name\"\n\"1\",\"\"\n\"\",\"b\"\n", "2('1',~) 3(~,'b') id:i,name:t"); /* every value in quotes */
        gives("id,name\n\"1\",\"\"\n", "2('1','') id:i,name:t");
        gives("// people\n{\"a\":1}",
              "the file begins with //, which is neither CSV nor JSON: remove the text around the data");
        gives("", "the file is empty");
        gives("\n \n", "the file is empty");
}

/* Without a header commas may stand in every line, and as often as what separates the values. */
static void test_commas_in_values(void **state) {
        static const params comma = { .table = TEXT("t"), .decimal = TEXT("comma") },
                            semicolon = { .table = TEXT("t"), .separator = TEXT("semicolon") },
                            no = { .table = TEXT("t"), .header = TEXT("no") };
        static const char comma_or_semicolon[] = "line 1: comma or semicolon may separate the values: pass "
                                                 "separator=comma or separator=semicolon",
                          comma_or_tab[] = "line 1: comma or tab may separate the values: pass separator=comma or "
                                           "separator=tab";
        (void) state;
        gives("01.02.2024 12:00;21,5\n01.02.2024 12:10;21,7\n",
              "1('01.02.2024 12:00','21,5') 2('01.02.2024 12:10','21,7') unnamed c1:t,c2:t");
        gives_with("01.02.2024 12:00;21,5\n01.02.2024 12:10;21,7\n", &comma,
                   "1('01.02.2024 12:00','21,5'='21.5') 2('01.02.2024 12:10','21,7'='21.7') unnamed c1:t,c2:r");
        gives("12,5;13,5;14,5\n1.012,5;-3,5;4,5\n",
              "1('12,5','13,5','14,5') 2('1.012,5','-3,5','4,5') unnamed c1:t,c2:t,c3:t");
        gives("1,5\t2,5\n", "1('1,5','2,5') unnamed c1:t,c2:t");
        gives("Zeit;Temp, C\n12:00;21,5\n12:10;21,7\n", "2('12:00','21,5') 3('12:10','21,7') Zeit:t,Temp, C:t");
        gives("Doe, John;21,5\nRoe, Jane;3,5\n", "1('Doe, John','21,5') 2('Roe, Jane','3,5') unnamed c1:t,c2:t");
        gives("Doe, John;42\nRoe, Jane;43\n", comma_or_semicolon);
        gives_with("Doe, John;42\nRoe, Jane;43\n", &semicolon,
                   "1('Doe, John','42') 2('Roe, Jane','43') unnamed c1:t,c2:i");
        /* Each sign may be what separates, or part of a text: both are in all lines. */
        gives("1,x,a;b\n2,y,c;d\n", comma_or_semicolon);
        gives("1,2;\n3,4;\n", comma_or_semicolon);
        gives("Doe, John\t42\nRoe, Jane\t43\n", comma_or_tab);
        gives("1,x\ty,2\n3,z\tz,4\n", comma_or_tab);
        gives("a;b\tc\nd;e\tf\n",
              "line 1: semicolon or tab may separate the values: pass separator=semicolon or separator=tab");
        /* A line end in quotes makes two lines for a sign that separates nothing. */
        gives_with("|, ;\"\n|a\";-850.25;x\n", &no,
                   "1('|, ','\n|a','-850.25','x') unnamed c1:t,c2:t,c3:r,c4:t");
        /* The names have only one of them. */
        gives("id,x\n1,a;b\n2,c;d\n", "2('1','a;b') 3('2','c;d') id:i,x:t");
        gives("id\tname\n42\tDoe, John\n43\tRoe, Jane\n", "2('42','Doe, John') 3('43','Roe, Jane') id:i,name:t");
        gives("1,\"a;b\"\n2,\"c;d\"\n", "1('1','a;b') 2('2','c;d') unnamed c1:i,c2:t");
}

/* A sign in few lines separates nothing: the file has one column. If most have it but the first one, which may be a
 * name or a title, the user knows. */
static void test_one_column(void **state) {
        static const char has_no_pipe[] = "line 1 has no pipe, but other lines do: pass separator=pipe, or "
                                          "separator=comma if it is part of the values",
                          has_no_comma[] = "line 1 has no comma, but other lines do: pass separator=comma, or "
                                           "separator=semicolon if it is part of the values";
        static const params comma = { .table = TEXT("t"), .separator = TEXT("comma") },
                            decimal_comma = { .table = TEXT("t"), .decimal = TEXT("comma") };
        (void) state;
        gives("tags\na|b\nc|d\n", has_no_pipe);
        gives("day\n-3\nnone\n, |new york,\n5%\n| o'neil\n", has_no_pipe); /* line 4 only looks like names */
        gives_with("tags\na|b\nc|d\n", &comma, "2('a|b') 3('c|d') unsure tags:t");
        gives("Temp\n21,5\n21,7\n22,0\n", has_no_comma);
        gives_with("Temp\n21,5\n21,7\n22,0\n", &decimal_comma,
                   "2('21,5'='21.5') 3('21,7'='21.7') 4('22,0'='22.0') Temp:r");
        gives_with("21,5\n7\n21,7\n", &decimal_comma, "1('21,5'='21.5') 2('7'='7') 3('21,7'='21.7') unnamed c1:r");
        gives_with("\"1,50\",\"2,50\"\n\"3,50\",\"4,50\"\n", &decimal_comma,
                   "1('1,50'='1.50','2,50'='2.50') 2('3,50'='3.50','4,50'='4.50') unnamed c1:r,c2:r");
        gives("text\n \n x\n", "2(' ') 3(' x') unsure text:t");
        gives("id\n\t\n\tx\t\n", "2('\t') 3('\tx\t') unsure id:t");
        gives("comment\r\ngood\r\na|b\r\n", "2('good') 3('a|b') unsure comment:t");
        gives("comment\ngood\na;b\nfine\n", "2('good') 3('a;b') 4('fine') unsure comment:t");
        gives("comment\ngood\na\tb\nfine\nc\td\nbad\n",
              "2('good') 3('a\tb') 4('fine') 5('c\td') 6('bad') unsure comment:t");
        gives("comment\ngood\nwell, yes\n", "2('good') 3('well, yes') unsure comment:t");
        gives("comment\na|b\n", "2('a|b') unsure comment:t");
        gives("n\n1\n2\n", "2('1') 3('2') n:i");
        gives("1\n2\n", "1('1') 2('2') unnamed c1:i");
        gives("name\n", "unsure name:t");
        /* Our own, and a program that puts all values in quotes. */
        gives("\"name\"\r\nann\r\n\"a, b\"\r\n\"\"\r\n", "2('ann') 3('a, b') 4('') name:t");
        gives("\"name\"\n", "unsure name:t");
        gives("\"name\"\n\"a, b\"\n", "2('a, b') unsure name:t");
        gives("\"name\"\n\"ann\"\n", "2('ann') unsure name:t");
        /* A title, and a table that lacks values. */
        gives("Report\nof today\n\nid,name\n1,a\n", "5('1','a') id:i,name:t");
        gives("Report\nid,name\n1,a\n1 row\n", "3('1','a') 4!1 value, where there are 2 columns id:i,name:t");
        gives("id,name\n1\n2\n",
              "2!1 value, where there are 2 columns 3!1 value, where there are 2 columns id:t,name:t");
}

/* First lines, as spreadsheets, pandas and people write them. */
static void test_header(void **state) {
        static const params yes = { .table = TEXT("t"), .header = TEXT("yes") };
        (void) state;
        asks("a,A\nx,y\n");
        asks("a,,b\nx,y,z\n");
        asks("Land;2019;2020\nItaly;5;6\n");
        asks(",0,1\n0,5,6\n1,7,8\n");
        asks("code,5\n3,4\n");
        gives("x;2019;2020\ny;2020;2021\n", "1('x','2019','2020') 2('y','2020','2021') unnamed c1:t,c2:i,c3:i");
        gives("1,NULL,a\n2,5,b\n", "1('1',NULL,'a') 2('2','5','b') unnamed c1:i,c2:i,c3:t");
        gives("id,name,Name,name_2\n1,a,b,c\n", "2('1','a','b','c') id:i,name:t,Name_2:t,name_2_2:t");
        gives("\"a\",\"b\"\r\n\\N,\r\n", "2(NULL,~) a:t,b:t"); /* our own */
        gives("a,b\n\\N,\n", "2(NULL,~) unsure a:t,b:t"); /* or MySQL's, which has no names */
        gives("a,b\r\nx'6162',c\r\n", "2(x'ab','c') a:?,b:t");
        gives("Land,\"2019\",\"2020\"\nItaly,5,6\n", "2('Italy','5','6') Land:t,2019:i,2020:i"); /* our own */
        gives("1,\"2025-12-31\"\n2,\n", "1('1','2025-12-31') 2('2',~) unnamed c1:i,c2:t");
        gives("\"1\",\"a\"\n\"2\",\"b\"\n", "1('1','a') 2('2','b') unnamed c1:i,c2:t");
        gives(",name\n0,ann\n1,bob\n", "2('0','ann') 3('1','bob') c1:i,name:t"); /* the index of pandas */
        gives("id,name,,\n1,a,,\n2,b,,\n,,,\n", "2('1','a') 3('2','b') id:i,name:t");
        gives("#TYPE System.Object\r\n\"id\",\"n\"\r\n\"1\",\"\"\r\n", "3('1',~) id:i,n:t");
        gives("#TYPE System.String\r\n\"name\"\r\n\"a\"\r\n", "3('a') name:t");
        asks(",name\n0,ann\n");
        /* pandas with an index that has no name; no line of it is a title. */
        gives(",total\nBerlin,5\nBonn,3\n", "2('Berlin','5') 3('Bonn','3') c1:t,total:i");
        asks(",city\nann,Berlin\nbob,Bonn\n");
        gives_with(",city\nann,Berlin\nbob,Bonn\n", &yes, "2('ann','Berlin') 3('bob','Bonn') c1:t,city:t");
        gives_with(",total\nBerlin,5\nBonn,3\n", &yes, "2('Berlin','5') 3('Bonn','3') c1:t,total:i");
        gives_with("name,\nAnn,Berlin\nBob,Bonn\n", &yes, "2('Ann','Berlin') 3('Bob','Bonn') name:t,c2:t");
        gives_with(",,city\nann,x,Berlin\nbob,y,Bonn\n", &yes,
                   "2('ann','x','Berlin') 3('bob','y','Bonn') c1:t,c2:t,city:t");
        gives_with("Report\n\nname,city\nAnn,Berlin\n", &yes, "4('Ann','Berlin') name:t,city:t");
        gives("Fiona,Berlin\nHans,Bonn\n", "2('Hans','Bonn') unsure Fiona:t,Berlin:t"); /* the store asks */
        /* Rows with few values aren't a title if no header follows. */
        gives("1,\n2,b\n", "1('1',~) 2('2','b') unnamed c1:i,c2:t");
        gives("1,,,\n2,a,b,c\n", "1('1',~,~,~) 2('2','a','b','c') unnamed c1:i,c2:t,c3:t,c4:t");
        gives("apples,\"1,234\"\npears,56\n", "1('apples','1,234') 2('pears','56') unnamed c1:t,c2:t");
}

/* Tables as programs show them to people. */
static void test_drawn_tables(void **state) {
        static const char *const files[] = { " id | name \n----+------\n  1 | a\n(1 row)\n",
                                             "id  name\n--  ----\n1   a\n",
                                             "| id | name |\n|----|------|\n| 1  | a    |\n",
                                             "+----+\n| id |\n+----+\n|  1 |\n+----+\n", "\u250c\u2500\u2510\n" };
        (void) state;
        for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
                rq_buf text = {0};
                read_file(files[i], strlen(files[i]), SIZE_MAX, &plain, &text);
                assert_int_equal(rq_buf_append(&text, "", 1), RQ_OK);
                assert_non_null(strstr((const char *) text.data, ": this is a table formatted for display"));
                rq_buf_done(&text);
        }
}

/* Backslashes as MySQL, PostgreSQL and jq write them, and as Windows has them in paths. */
static void test_escapes(void **state) {
        static const params backslash = { .table = TEXT("t"), .escape = TEXT("backslash"), .header = TEXT("no") },
                            none = { .table = TEXT("t"), .escape = TEXT("none") },
                            null = { .table = TEXT("t"), .null = TEXT("NA"), .has_null = true };
        (void) state;
        gives("1\ta\\nb\t\\N\n2\t\"c\\\\d\t\\\t\\\n\n",
              "1('1','a\nb',NULL) 2('2','\"c\\d','\t\n') unnamed c1:i,c2:t,c3:t");
        gives("1\t\t\\N\n", "1('1',~~,NULL) unnamed c1:i,c2:t,c3:t");
        gives("id\tp\n1\tC:\\Users\n2\ta\\nb\n",
              "2('1','C:\\Users') 3!a\\nb: a backslash may be literal or start an escape, as in \\n: pass "
              "escape=none or escape=backslash id:i,p:t");
        gives("id,p\n1,C:\\new\n2,\\N\n3,\"\\N\"\n", "2('1','C:\\new') 3('2',NULL) 4('3','\\N') id:i,p:t");
        /* Our own CSV has \N in rows of NULLs only. */
        gives("email\r\nx\r\n\\N\r\n\"a\\\\b, c\"\r\n\"d\\\\e, f\"\r\n",
              "2('x') 3(NULL) 4('a\\\\b, c') 5('d\\\\e, f') unsure email:t");
        gives("id,p\r\n\\N,\r\n1,\"a\\\\b, c\"\r\n2,\"d\\\\e, f\"\r\n",
              "2(NULL,~) 3('1','a\\\\b, c') 4('2','d\\\\e, f') id:i,p:t");
        gives_with("id\tp\n1\ta\\nb\n", &none, "2('1','a\\nb') id:i,p:t");
        gives_with("1,\"a \\\"b\\\", c\\\\\",\\N\n", &backslash, "1('1','a \"b\", c\\',NULL) unnamed c1:i,c2:t,c3:t");
        gives_with("id,n\n1,NA\n2,NULL\n", &null, "2('1',NULL) 3('2','NULL') id:i,n:t");
        gives("id,b\n1,x'00ff'\n2,\"x'00'\"\n3,x'0'\n4,x''\n",
              "2('1',x'') 3('2','x'00'') 4('3','x'0'') 5('4',x'') id:i,b:?");
}

/* Files with tabs and \N as MariaDB 10.11 and PostgreSQL 15 write one table in each of their forms. */
static void test_quotes_between_tabs(void **state) {
        static const params backslash = { .table = TEXT("t"), .escape = TEXT("backslash") };
        static const char wanted[] = "1('1','Ann','say \"hi\"') 2('2','tab\there\nline','C:\\new') 4('4','\"q\"',NULL) "
                                     "unnamed c1:i,c2:t,c3:t",
                          quoted[] = "\"1\"\t\"Ann\"\t\"say \\\"hi\\\"\"\n\"2\"\t\"tab\there\\\nline\"\t\"C:\\\\new\"\n"
                                     "\"4\"\t\"\\\"q\\\"\"\t\\N\n";
        (void) state;
        gives(quoted, wanted);                  /* ENCLOSED BY '"' */
        gives_with(quoted, &backslash, wanted);
        gives("1\t\"Ann\"\t\"say \\\"hi\\\"\"\n2\t\"tab\there\\\nline\"\t\"C:\\\\new\"\n4\t\"\\\"q\\\"\"\t\\N\n",
              wanted);                          /* OPTIONALLY */
        gives("1,\"Ann\",\"say \\\"hi\\\"\"\n2,\"tab\there\\\nline\",\"C:\\\\new\"\n4,\"\\\"q\\\"\",\\N\n",
              wanted);                          /* with commas, as most people tell it */
        gives("1\tAnn\tsay \"hi\"\n2\ttab\\\there\\\nline\tC:\\\\new\n4\t\"q\"\t\\N\n", wanted);
        gives("1\tAnn\t\"say \"\"hi\"\"\"\n2\t\"tab\there\nline\"\tC:\\new\n4\t\"\"\"q\"\"\"\t\\N\n",
              wanted);                          /* (FORMAT csv, DELIMITER E'\t', NULL '\N') */
        gives("\"1\"\t\"Ann\"\t\"say \"\"hi\"\"\"\n"
              "\"2\"\t\"tab\there\nline\"\t\"C:\\new\"\n\"4\"\t\"\"\"q\"\"\"\t\\N\n",
              wanted);                          /* FORCE_QUOTE * */
        gives("1\t\"a\"\t\\N\n2\t\"b\"\t\"C \\new\"\n3\t\"C:\\Users\"\t\"\"\n",
              "1('1','a',NULL) 2!C \\new: a backslash may be literal or start an escape, as in \\n: pass "
              "escape=none or escape=backslash 3('3','C:\\Users','') unnamed c1:i,c2:t,c3:t");
        /* Texts that have quotes of their own. */
        gives("1\t\"a\"\t\\N\n2\t\"b\"\tc\n", "1('1','\"a\"',NULL) 2('2','\"b\"','c') unnamed c1:i,c2:t,c3:t");
        gives("1\t\"a\" b\t\\N\n2\t\"\tc\n", "1('1','\"a\" b',NULL) 2('2','\"','c') unnamed c1:i,c2:t,c3:t");
}

/* MySQL's OUTFILE with commas doubles a backslash, and other CSV doesn't. Nothing may show that before line 200. */
static void test_backslashes_that_come_late(void **state) {
        static const params backslash = { .table = TEXT("t"), .escape = TEXT("backslash") },
                            none = { .table = TEXT("t"), .escape = TEXT("none") };
        static const struct { const char *row, *late, *expected, *escaped, *plain;
        } files[] = {
#define DOUBT "201!C:\\\\new: a backslash may be literal or start an escape, as in \\n: pass escape=none or " \
              "escape=backslash"
                /* ENCLOSED BY, OPTIONALLY ENCLOSED BY, neither */
                { "\"1\",\"a\"\n", "\"2\",\"C:\\\\new\"\n", DOUBT, "201('2','C:\\new')", "201('2','C:\\\\new')" },
                { "1,\"a\"\n", "2,\"C:\\\\new\"\n", DOUBT, "201('2','C:\\new')", "201('2','C:\\\\new')" },
                { "1,a\n", "2,C:\\\\new\n", DOUBT, "201('2','C:\\new')", "201('2','C:\\\\new')" },
                /* MySQL would have written these in another way. */
                { "1,\"a\"\n", "2,\"C:\\new\"\n3,\"C:\\\\new\"\n", "201('2','C:\\new') 202('3','C:\\\\new')",
                  NULL, NULL },
                { "1,\"a\"\n", "2,\"a \"\"b\"\"\"\n3,\"C:\\\\new\"\n",
                  "201('2','a \"b\"') 202('3','C:\\\\new')", NULL, NULL },
                { "1,\"a\"\n", "2,\\N\n", "201('2',NULL)", "201('2',NULL)", "201('2',NULL)" },
#undef DOUBT
        };
        (void) state;
        for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
                const params *const options[] = { &plain, &backslash, &none };
                const char *const expected[] = { files[i].expected, files[i].escaped, files[i].plain };
                for (size_t k = 0; k < 3 && expected[k] != NULL; k++) {
                        rq_buf file = {0}, text = {0};
                        for (int row = 0; row < 200; row++)
                                assert_int_equal(rq_buf_append_text(&file, files[i].row), RQ_OK);
                        assert_int_equal(rq_buf_append_text(&file, files[i].late), RQ_OK);
                        read_file((const char *) file.data, file.size, file.size, options[k], &text);
                        assert_int_equal(rq_buf_append(&text, "", 1), RQ_OK);
                        if (strstr((const char *) text.data, expected[k]) == NULL)
                                fail_msg("%zu, %zu: no %s in %s", i, k, expected[k], (const char *) text.data);
                        rq_buf_done(&file);
                        rq_buf_done(&text);
                }
        }
        /* Our own CSV has a header, and quotes around few texts. */
        gives("id,p\n1,C:\\\\new\n2,\"a\\\\b, c\"\n", "2('1','C:\\\\new') 3('2','a\\\\b, c') id:i,p:t");
}

static void test_types(void **state) {
        (void) state;
        gives("a,b,c,d,e,f,g,h\n1,007,1.5,1e5,123456789012345678,9223372036854775808,-0,-5\n2,8,2,3,4,5,6,7\n",
              "2('1','007','1.5','1e5','123456789012345678','9223372036854775808','-0','-5') "
              "3('2','8','2','3','4','5','6','7') a:i,b:t,c:r,d:t,e:i,f:t,g:i,h:i");
        gives("a,b,c\n123456789012345678,1.,.5\n0.5,1.5.2,1\n",
              "2('123456789012345678','1.','.5') 3('0.5','1.5.2','1') a:t,b:t,c:r");
        /* Trailing zeros; prices; numbers as Python writes them; prices of people. */
        gives("a,b,c,d\n3.9,1.50,1.0,1.50\n3.10,2.25,0.25,2\n3.11,10.00,12.5,3\n",
              "2('3.9','1.50','1.0','1.50') 3('3.10','2.25','0.25','2') 4('3.11','10.00','12.5','3') a:r,b:r,c:r,d:r");
        gives("a,b\n9.5,100.5\n10.50,100.50\n3.25,7\n",
              "2('9.5','100.5') 3('10.50','100.50') 4('3.25','7') a:r,b:r");
}

static void test_what_is_told(void **state) {
        static const params comma = { .table = TEXT("t"), .decimal = TEXT("comma") },
                            point = { .table = TEXT("t"), .decimal = TEXT("point") },
                            yes = { .table = TEXT("t"), .header = TEXT("yes") };
        static const params no = { .table = TEXT("t"), .header = TEXT("no") },
                            pipe = { .table = TEXT("t"), .separator = TEXT("pipe") },
                            never = { .table = TEXT("t"), .ask = TEXT("no") },
                            comma_in_column = { .table = TEXT("t"), .decimal = TEXT("comma"),
                                                .separator = TEXT("semicolon") };
        static const params wrong[] = { { .table = TEXT("t"), .header = TEXT("maybe") },
                                        { .table = TEXT("t"), .separator = TEXT("dot") },
                                        { .table = TEXT("t"), .on_error = TEXT("go on") } };
        (void) state;
        gives_with("x,\na,b\n", &no, "1('x',~) 2('a','b') unnamed c1:t,c2:t");
        gives_with("n;x\n1.234.567,89;a,b\n-1,5;1,2,3\n0,5;7\n", &comma,
                   "2('1.234.567,89'='1234567.89','a,b') 3('-1,5'='-1.5','1,2,3') 4('0,5'='0.5','7'='7') n:r,x:t");
        /* Groups of three; an address, a date and a version are no numbers. */
        gives_with("n;x\n1.234;192.168.100.200\n12\u202f345\u202f678;24.12.2024\n1 000;1.2\n", &comma,
                   "2('1.234'='1234','192.168.100.200') 3('12\u202f345\u202f678'='12345678','24.12.2024') "
                   "4('1 000'='1000','1.2') n:i,x:t");
        gives_with("n;x\n1,234.50;1,23\n-1'000;0,123\n", &point,
                   "2('1,234.50'='1234.50','1,23') 3('-1'000'='-1000','0,123') n:r,x:t");
        gives_with("x\n1,50\n2,5\n", &comma_in_column, "2('1,50'='1.50') 3('2,5'='2.5') x:r"); /* no versions */
        gives_with("1,2\n3,4\n", &yes, "2('3','4') 1:i,2:i");
        gives_with("a,b\nc,d\n", &no, "1('a','b') 2('c','d') unnamed c1:t,c2:t");
        gives_with("a,b|c\n1,2|3\n", &pipe, "2('1,2','3') a,b:t,c:i");
        gives_with("a;b\nNULL;1.200\n\\n;2.300\n", &never, "2('NULL','1.200') 3('\\n','2.300') a:t,b:r");
        for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
                char problem[LOAD_TABLE_PROBLEM_BYTES];
                load_table *table;
                assert_int_equal(load_table_new(&wrong[i], &table, problem), RQ_EINVAL);
                assert_non_null(strstr(problem, "must be one of"));
        }
}

static void test_json(void **state) {
        (void) state;
        gives("[{\"id\":1,\"n\":\"ä\"},\n{\"n\":null,\"id\":2,\"x\":[1,{\"y\":\"}\"}]},{}]",
              "1(1,'ä') 2(2,NULL,'[1,{\"y\":\"}\"}]') 2() id:i,n:t,x:t");
        gives("{\"a\":1.5}\r\n{\"a\":true}\n\n{\"a\":-9223372036854775808}\n",
              "1(1.5) 2(1) 4(-9223372036854775808) a:r");
        /* A REAL would be another number. */
        gives("[{\"a\":9007199254740993,\"b\":9007199254740993,\"c\":9223372036854775807},\n"
              "{\"a\":0.5,\"b\":1,\"c\":0.5}]",
              "1(9007199254740993,9007199254740993,9223372036854775807) 2(0.5,1,0.5) a:?,b:i,c:?");
        gives("{\"p\":{\"lat\":52.1,\"b\":[0.1,-1.50,1e300,1.1e-7,3],\"0.3000000000000000 \\\"\":true,\"x\":[false]}}",
              "1('{\"lat\":52.1,\"b\":[0.1,-1.5,1e+300,1.1e-07,3],\"0.3000000000000000 \\\"\":true,\"x\":[false]}') "
              "p:t");
        /* Infinity, as rqsql writes it. Another number that is too large may be a mistake. */
        gives("{\"a\":1e999,\"b\":\"1e999, \\\"\"}\n{\"a\":-1e999}", "1(inf,'1e999, \"') 2(-inf) a:r,b:t");
        gives("{\"a\":1e400}", "line 1: real number overflow near '1e400': write it as a string");
        gives("{\"a\":[1e999]}", "line 1: real number overflow near '1e999': write it as a string");
        gives("[{\"a\":1}", "line 1: the file is cut off: the array has no end");
        gives("{\"a\":1}\n{\"a\":", "line 2: the file is cut off, or an object is larger than 64 MiB");
        gives("[1]", "line 1: expected an object, {\"column\": value, ...}");
        gives("[{\"a\":NaN}]", "line 1: invalid token near 'NaN', which JSON doesn't have: write null");
        gives("[{\"users\":[{\"a\":1}]}]", "1('[{\"a\":1}]') users:t");
        gives("{\"id\":1,\"items\":[{\"a\":1}]}", "1(1,'[{\"a\":1}]') id:i,items:t");
        gives("{\"a\":{\"0\":1},\"b\":{\"0\":2}}",
              "line 1: the JSON is organized by column: export rows instead (pandas: to_json(orient=\"records\"))");
        /* Our own BLOBs, and texts that look like them. .NET writes + as \u002B. */
        gives("{\"a\":\"\\u0059WJj\",\"b\":\"YWJj\",\"c\":\"\\u002B123\",\"d\":\"\\u003cb>\"}\n"
              "{\"a\":\"\\u0059WI=\",\"b\":[\"\\u0059WJj\"]}",
              "1(x'abc','YWJj','+123','<b>') 2(x'ab','[\"YWJj\"]') a:?,b:t,c:t,d:t");
        gives("{\"a\":\"\"\t,\"b\":\"\"}\n{\"a\":\"\"\t}", "1(x'','') 2(x'') a:?,b:t");
        gives("{\"a\":\"\"\t}", "1(x'') a:?");
        gives("{\"a\":\"\\u00zz123\"}", "line 1: invalid escape near '\"\\u00z'");
        gives("{\"a\":\"\"\t,\"b\":\"\"}\n{\"a\":\"\" ,\"b\":\"x\"}", "1(x'','') 2('','x') a:?,b:t");
        gives("{\"a\":\"\\u0059WJ\",\"b\":\"\\u0059W j\",\"c\":\"\\u0059\"}", "1('YWJ','YW j','Y') a:t,b:t,c:t");
        gives("{\"id\":1,\"n\":{\"x\":2},\"id\":3,\"id\":1e999}", "1(1,'{\"x\":2}',3,inf) id:i,n:t,id_2:i,id_3:r");
        gives("{\"n\":{\"x\":2,\"x\":3}}", "line 1: duplicate object key near '\"x\"'");
        gives("{\"id\":1,\"ID\":2}\n{\"n\":3}",
              "1!two values for the same column, whose names differ in case only 2(NULL,3) id:t,n:i");
}

/* Objects that web services put around the rows, and rows that look like it. */
static void test_json_around_rows(void **state) {
        (void) state;
        gives("{\"users\":[{\"a\":1}]}", "1(1) a:i");
        gives("{\"found\":2,\n\"jars\" : [\n{\"a\":1,\"b\":[{\"found\":1}]},\n{\"a\":2}],\"next\":null}\n",
              "3(1,'[{\"found\":1}]') 4(2) a:i,b:t");
        gives("{\"type\":\"FeatureCollection\",\"features\":[{\"type\":\"Feature\",\"properties\":{\"id\":1}}]}",
              "1('Feature','{\"id\":1}') type:t,properties:t");
        gives("{\"count\":1,\"users\":[{\"a\":1}],\"jars\":[{\"b\":1}]}",
              "line 1: the rows may be in \"users\" or in \"jars\": extract them (jq '.[\"users\"]')");
        gives("{\"count\":1,\"by\":\"x\",\"results\":[{\"a\":1}]}",
              "line 1: the rows are in \"results\": extract them (jq '.[\"results\"]'). If the whole object is a row, "
              "put [ ] around it");
        gives("{\"results\":[{\"columns\":[\"a\"],\"types\":[\"integer\"],\"values\":[[1]]}]}",
              "line 1: this is a response of /db/query: request the rows with fmt=ndjson");
        gives("{\"status\":\"open\",\"items\":[{\"a\":1}]}", "1('open','[{\"a\":1}]') status:t,items:t");
        gives("{\"total\":12.5,\"items\":[{\"a\":1}]}", "1(12.5,'[{\"a\":1}]') total:r,items:t");
        gives("{\"id\":1,\"total\":5,\"items\":[{\"a\":1}]}", "1(1,5,'[{\"a\":1}]') id:i,total:i,items:t");
        gives("{\"page\":1,\"jars\":[{\"a\":1}]}\n{\"page\":2,\"jars\":[{\"a\":2}]}",
              "line 1: the rows are in \"jars\": extract them "
              "(jq '.[\"jars\"]'). If the whole object is a row, put [ ] "
              "around it");
}

/* Nothing of a row that is left out comes into the next one. */
static void test_too_many_columns(void **state) {
        rq_buf file = {0}, text = {0};
        (void) state;
        for (int i = 0; i <= LOAD_ROWS_COLUMNS_MAX; i++)
                assert_int_equal(rq_buf_printf(&file, "%s\"c%d\":\"left out\"", i == 0 ? "{" : ",", i), RQ_OK);
        assert_int_equal(rq_buf_append_text(&file, "}\n{\"c2\":7}"), RQ_OK);
        read_file((const char *) file.data, file.size, file.size, &plain, &text);
        assert_int_equal(rq_buf_append(&text, "", 1), RQ_OK);
        assert_non_null(strstr((const char *) text.data, "1!more than 2000 columns 2(NULL,NULL,7) c0:"));
        rq_buf_done(&file);
        rq_buf_done(&text);
}

/* Nothing is kept of blanks without end, which a small packed file can hold. */
static void test_blanks(void **state) {
        char problem[LOAD_TABLE_PROBLEM_BYTES] = "";
        rq_buf in = {0}, out = {0};
        load_table *table;
        rq_err r = RQ_OK;
        bool done = false;
        (void) state;
        assert_int_equal(load_table_new(&plain, &table, problem), RQ_OK);
        for (int i = 0; i < 64 && r >= 0; i++) {
                assert_int_equal(rq_buf_reserve(&in, 65536), RQ_OK);
                memset(in.data + in.size, i % 2 == 0 ? ' ' : '\n', 65536);
                in.size += 65536;
                r = load_table_read(table, &in, false, &out, SIZE_MAX / 2, &done, problem);
        }
        assert_int_equal(r, RQ_EINVAL);
        assert_string_equal(problem, "the file begins with more than 1 MiB of blanks");
        (void) load_table_free(table);
        rq_buf_done(&in);
        rq_buf_done(&out);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_csv),
                cmocka_unit_test(test_commas_in_values),
                cmocka_unit_test(test_one_column),
                cmocka_unit_test(test_header),
                cmocka_unit_test(test_drawn_tables),
                cmocka_unit_test(test_escapes),
                cmocka_unit_test(test_backslashes_that_come_late),
                cmocka_unit_test(test_quotes_between_tabs),
                cmocka_unit_test(test_types),
                cmocka_unit_test(test_what_is_told),
                cmocka_unit_test(test_json),
                cmocka_unit_test(test_json_around_rows),
                cmocka_unit_test(test_too_many_columns),
                cmocka_unit_test(test_blanks),
        };
        return cmocka_run_group_tests_name("load_table", tests, NULL, NULL);
}
