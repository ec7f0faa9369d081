/* CSV as people, banks and offices have it: nothing is lost or changed without a word, and what anybody sees isn't
 * asked for. */
#include "loaded_text.h"


/* A text above numbers is a name, what stands for nothing isn't, and nor is what stands in its column again. */
static void test_first_row(void **state) {
        static const char *const nothing[] = { "#N/A", "--", "null",    "None",    "n.a.", "k. A.", "#DIV/0!", "#NAME?",
                                               "..",   "—",  "offline", "Unknown", "*",    "?" };
        (void) state;
        for (size_t i = 0; i < sizeof nothing / sizeof nothing[0]; i++) {
                char file[64];
                (void) snprintf(file, sizeof file, "Keller,%s\nDach,21.5\n", nothing[i]);
                asks(file);
        }
        asks("\"Keller\",\"N/A\"\n\"Dach\",\"21.5\"\n");
        gives("Keller,N/A\nDach,21.5\n",
              "line 1 may be the names of the columns or a row: pass header=yes or header=no. "
              "header=yes loads Keller: Dach, N/A: 21.5 first, header=no loads c1: Keller, c2: N/A");
        gives("Raum,Temp\nDach,21.5\n", "2('Dach','21.5') Raum:t,Temp:r");
        gives("Keller,defekt,ok\nDach,21.5,ok\n", "2('Dach','21.5','ok') unsure Keller:t,defekt:r,ok:t");
        gives("a,b,c\n1,b,c\n", "2('1','b','c') a:i,b:t,c:t");
        gives("Sample,\"NA\",#\nx,0.5,1\n", "2('x','0.5','1') Sample:t,NA:r,#:i"); /* our own */
}

/* Addresses, dates with time, money, TRUE: no program or person names a column so. */
static void test_values_below_names(void **state) {
        static const struct { const char *name, *first, *second; } columns[] = {
                { "Email", "ann@example.com", "bob@example.org" },
                { "Site", "https://example.com/a", "www.example.org" },
                { "Timestamp", "12/21/2026 10:11 AM", "12/22/2026 9:01 PM" },
                { "Timestamp", "2026/12/21 10:11:12 AM GMT+1", "2026-12-21T10:11:12Z" },
                { "Day", "21-Dec-2026", "3. Mai 2026" },
                { "Price", "$800.00", "-$3.50" },
                { "Preis", "800.00 €", "€ 3" },
                { "Share", "5%", "(12)" },
                { "Phone", "030 123-456", "(555) 123-4567" },
                { "Active", "TRUE", "false" },
                { "Rate", "1e7", ".5" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof columns / sizeof columns[0]; i++) {
                char file[160], expected[160];
                const char *name = columns[i].name, *first = columns[i].first, *second = columns[i].second;
                (void) snprintf(file, sizeof file, "Name,%s\nAnn,%s\nBob,%s\n", name, first, second);
                (void) snprintf(expected, sizeof expected, "2('Ann','%s') 3('Bob','%s') Name:t,%s:t", first,
                                second, name);
                gives(file, expected);
                (void) snprintf(file, sizeof file, "Ann,%s\nBob,%s\n", first, second);
                (void) snprintf(expected, sizeof expected, "1('Ann','%s') 2('Bob','%s') unnamed c1:t,c2:t", first,
                                second);
                gives(file, expected);
        }
        gives("ann@example.com\nbob@example.org\n", "1('ann@example.com') 2('bob@example.org') unnamed c1:t");
        gives("Tee;800,00 €\nSaft;3,20 €\n", "1('Tee','800,00 €') 2('Saft','3,20 €') unnamed c1:t,c2:t");
        /* May 2026 and TRUE may be names, above other values. */
        gives("Land,May 2026,Jun 2026\nItaly,5,6\n", "2('Italy','5','6') Land:t,May 2026:i,Jun 2026:i");
        gives("\"\",\"FALSE\",\"TRUE\"\n\"a\",1,2\n", "2('a','1','2') c1:t,FALSE:i,TRUE:i");
}

/* Years, dates and counted columns are names if there are some of them, and no row has the like. */
static void test_numbers_as_names(void **state) {
        (void) state;
        gives("Land,2022,2023,2024\nItaly,1.5,2.5,3\n", "2('Italy','1.5','2.5','3') Land:t,2022:r,2023:r,2024:i");
        gives("Land,2010,2000,1990\nItaly,1,2,3\n", "2('Italy','1','2','3') Land:t,2010:i,2000:i,1990:i");
        gives("\"Land\",\"1960\",\"1961\",\"1962\",\n\"Aruba\",\"54608\",\"\",\"55811\",\n", /* the World Bank */
              "2('Aruba','54608',~,'55811') Land:t,1960:i,1961:t,1962:i");
        gives("Ann,1985\nBob,1990\n", "1('Ann','1985') 2('Bob','1990') unnamed c1:t,c2:i");
        gives("x,2019,2020,2021\ny,2020,2021,2022\n",
              "1('x','2019','2020','2021') 2('y','2020','2021','2022') unnamed c1:t,c2:i,c3:i,c4:i");
        asks("Land,2024\nItaly,5\n");
        gives(",0,1,2\n0,5,6,7\n1,8,9,7\n", "2('0','5','6','7') 3('1','8','9','7') c1:i,0:i,1:i,2:i"); /* pandas */
        gives("t,0,1,2,3,4,5\na,.5,1,1,1,1,1\n", "2('a','.5','1','1','1','1','1') t:t,0:r,1:i,2:i,3:i,4:i,5:i");
        gives("1,2,3\n4,5,6\n", "1('1','2','3') 2('4','5','6') unnamed c1:i,c2:i,c3:i");
        gives("1,2,3\n1,5,3\n", "1('1','2','3') 2('1','5','3') unnamed c1:i,c2:i,c3:i");
        asks("Name,1,2,3\nAnn,2,,2\n");
        asks("Land,\"2019\",2020,2021\nItaly,5,6,7\n"); /* no program writes so */
        gives("Land,1/22/20,1/23/20,1/24/20\nItaly,0,0,3\n",
              "2('Italy','0','0','3') Land:t,1/22/20:i,1/23/20:i,1/24/20:i");
        asks("Name,2026-01-05,2026-01-12\nAnn,x,\nBob,,x\n");
}

/* A name that is a number: of a column of texts, and of years long ago. */
static void test_more_numbers_as_names(void **state) {
        (void) state;
        asks("0\na\nb\nc\nd\ne\nf\ng\nh\n"); /* pandas, of a column without a name */
        gives(",1491,1555,1701\nItaly,,5,6\nSpain,3,,8\n",
              "2('Italy',~,'5','6') 3('Spain','3',~,'8') c1:t,1491:i,1555:i,1701:i");
        asks(",2004\nItaly,2.9\nSpain,3.1\n");
        gives("1200,1500,1900\n1300,1600,1800\n",
              "1('1200','1500','1900') 2('1300','1600','1800') unnamed c1:i,c2:i,c3:i");
}

/* NULL may be a name, but not among numbers or twice in a line. Then nothing is an empty text. */
static void test_null_as_a_word(void **state) {
        static const char asked[] = "NULL may be a missing value or text: pass null=NULL, or null= if it is text";
        char expected[256];
        (void) state;
        gives("id,size,note\n1,NULL,\n2,5,x\n", "2('1',NULL,~~) 3('2','5','x') id:i,size:i,note:t");
        gives("id,a,b\n1,NULL,NULL\n2,x,y\n", "2('1',NULL,NULL) 3('2','x','y') id:i,a:t,b:t");
        (void) snprintf(expected, sizeof expected, "2!%s 3('2','Miller') id:i,name:t", asked);
        gives("id,name\n1,NULL\n2,Miller\n", expected);
        gives("id,size\n1,\"NULL\"\n2,5\n", "2('1','NULL') 3('2','5') id:i,size:t");
}

/* Old Macs end lines with CR, with an LF somewhere; Python on Windows writes CR CR LF. */
static void test_line_ends(void **state) {
        (void) state;
        gives("id,name\r1,a\r2,b\r", "2('1','a') 3('2','b') id:i,name:t");
        gives("id,name\r1,\"a\nb\"\r2,b\r", "2('1','a\nb') 3('2','b') id:i,name:t");
        gives("id,name\r1,a\r2,b\n", "2('1','a') 3('2','b') id:i,name:t");
        gives("id,name\r\r\n1,a\r\r\n2,\"b\"\r\r\n", "2('1','a') 3('2','b') id:i,name:t");
        gives("id,name\r\n1,a\rb\r\n2,b\r\n", "2('1','a\rb') 3('2','b') id:i,name:t");
        gives("id,name\n1,\"a\rb\rc\rd\"\n", "2('1','a\rb\rc\rd') id:i,name:t");
}

/* Titles that banks and people write above a table. */
static void test_titles(void **state) {
        static const params yes = { .table = TEXT("t"), .header = TEXT("yes") },
                            no = { .table = TEXT("t"), .header = TEXT("no") };
        (void) state;
        gives("Report,,\nName,Amount,Note\nAnna,5,\n", "3('Anna','5',~) Name:t,Amount:i,Note:t");
        gives("Report,,\nMay 2026,,\nName,Amount,Note\nAnna,5,\n", "4('Anna','5',~) Name:t,Amount:i,Note:t");
        gives("Report,\nName,Amount\nAnna,5\n", "line 1 may be a title, names or a row: remove it if it is a title, "
                                                "or pass header=yes or header=no");
        gives_with("Report,\nName,Amount\nAnna,5\n", &yes, "2('Name','Amount') 3('Anna','5') Report:t,c2:t");
        gives_with("Report,,\nName,Amount,Note\nAnna,5,\n", &yes, "3('Anna','5',~) Name:t,Amount:i,Note:t");
        gives_with("Report,\nName,Amount\nAnna,5\n", &no,
                   "1('Report',~) 2('Name','Amount') 3('Anna','5') unnamed c1:t,c2:t");
        /* ING: 13 lines */
        gives("Umsatz;vom 21.12.2026\n\nIBAN;DE12\nKonto;Giro\nBank;ING\nKunde;Ann\nZeit;2026\nSaldo;1.234,56;EUR\n\n"
              "Sortierung;Datum\n\nHier steht, was gebucht ist.\n\nBuchung;Wert;Von;Text;Zweck;Saldo;Betrag\n"
              "21.12.2026;21.12.2026;REWE;a;b;1.234,56;-12,50\n",
              "15('21.12.2026','21.12.2026','REWE','a','b','1.234,56','-12,50') "
              "Buchung:t,Wert:t,Von:t,Text:t,Zweck:t,Saldo:t,Betrag:t");
        /* Bank of America: more lines above the table than in it */
        gives("Description,,Summary Amt.\nBeginning,,\"1,000.00\"\nCredits,,\"500.00\"\nEnding,,\"1,500.00\"\n\n"
              "Date,Description,Amount,Running Bal.\n11/01/2026,Beginning,,\"1,000.00\"\n"
              "11/03/2026,Pay,500.00,\"1,500.00\"\n",
              "7('11/01/2026','Beginning',~,'1,000.00') 8('11/03/2026','Pay','500.00','1,500.00') "
              "Date:t,Description:t,Amount:r,Running Bal.:t");
        /* DKB: "" for an empty line */
        gives("\"Konto\";\"DE12\"\n\"\"\n\"Stand\";\"5,20 €\"\n\"\"\n\"Tag\";\"Status\";\"Wer\";\"Betrag\"\n"
              "\"21.12.26\";\"Gebucht\";\"Ann\";\"-12,5\"\n",
              "6('21.12.26','Gebucht','Ann','-12,5') Tag:t,Status:t,Wer:t,Betrag:t");
        /* A table with notes below it is no title of them. */
        gives("id;name\n1;Ann\n2;Bob\n\nNote: a, b, c\nand, so, on\n",
              "2('1','Ann') 3('2','Bob') 5!1 value, where there are 2 columns 6!1 value, where there are 2 columns "
              "id:i,name:t");
}

/* Lines above the names that say what the file is: comments, and what has fewer values. */
static void test_lines_above_names(void **state) {
        static const params no = { .table = TEXT("t"), .header = TEXT("no") };
        (void) state;
        gives("# exported 2026-12-23\nid,name\n1,a\n2,b\n", "3('1','a') 4('2','b') id:i,name:t");
        gives("# exported 2026-12-23, by ann\nid,name\n1,a\n", "3('1','a') id:i,name:t");
        gives("# by ann\n#\n# all; of shop 3\nid,name,city\n1,a,x\n", "5('1','a','x') id:i,name:t,city:t");
        gives("# exported\n2026-12-21,5\n2026-12-22,6\n", "2('2026-12-21','5') 3('2026-12-22','6') unnamed c1:t,c2:i");
        gives_with("# exported\nx,5\ny,6\n", &no, "2('x','5') 3('y','6') unnamed c1:t,c2:i");
        gives("#id,name\n1,a\n2,b\n", "2('1','a') 3('2','b') #id:i,name:t");
        gives("# made by x\n# energy (eV),n\n1,5\n2,6\n", "3('1','5') 4('2','6') # energy (eV):i,n:i");
        gives("#a\n#b\n", "2('#b') unsure #a:t");
        gives("Konto;DE12 3456\nTag;Wer;Betrag\n21.12.2026;Ann;5,20\n22.12.2026;Bob;-3,10\n",
              "3('21.12.2026','Ann','5,20') 4('22.12.2026','Bob','-3,10') Tag:t,Wer:t,Betrag:t");
        gives("Konto;DE12\nStand;21.12.2026\nTag;Wer;Zweck;Betrag\n21.12.2026;Ann;x;5,20\n22.12.2026;Bob;y;-3,10\n",
              "4('21.12.2026','Ann','x','5,20') 5('22.12.2026','Bob','y','-3,10') Tag:t,Wer:t,Zweck:t,Betrag:t");
        gives("\"Account : X\"\n\"Balance : 12.00\"\nDate,Payee,Amount\n2026-12-01,Ann,5.20\n",
              "4('2026-12-01','Ann','5.20') Date:t,Payee:t,Amount:r");
        gives("All accounts,,,\n\nname,city\nAnn,Berlin\n", "4('Ann','Berlin') name:t,city:t");
}

/* A text above several names belongs to those that can't be told apart without it. */
static void test_names_over_two_lines(void **state) {
        (void) state;
        gives(",2025,,2026,\nShop,Sales,Cost,Sales,Cost\nBonn,5,6,7,8\nKiel,1,2,3,4\n",
              "3('Bonn','5','6','7','8') 4('Kiel','1','2','3','4') "
              "Shop:t,2025 Sales:i,2025 Cost:i,2026 Sales:i,2026 Cost:i");
        gives("Shop,\"a \"\"b\"\"\",\n,Sales,Cost\nBonn,5,6\nKiel,1,2\n",
              "3('Bonn','5','6') 4('Kiel','1','2') Shop:t,Sales:i,Cost:i");
        gives(",Figures of shops,,\nShop,Sales,Cost,Staff\nBonn,5,6,7\n",
              "3('Bonn','5','6','7') Shop:t,Sales:i,Cost:i,Staff:i");
        /* The first row of pandas is no second line of names. */
        gives(",city,id\nann,,none\nbob,,2024-01-02\n", "2('ann',~,'none') 3('bob',~,'2024-01-02') c1:t,city:t,id:t");
        gives(",mail,note\nann,,\n7,8,2015-06-11\n", "2('ann',~,~) 3('7','8','2015-06-11') c1:t,mail:i,note:t");
        gives(",city,note\nann,no,no\n7,8,9\n", "2('ann','no','no') 3('7','8','9') c1:t,city:t,note:t");
        /* pandas writes two names for each column, and the one of the index below. */
        asks("Shop,Bonn,Bonn,Kiel,Kiel\nFigure,Sales,Cost,Sales,Cost\nDay,,,,\n1,5,6,7,8\n");
}

/* Tables of texts only: rows look like other rows, and names don't. */
static void test_names_above_texts(void **state) {
        static const char *const cities[] = { "Bonn", "Kiel", "Ulm" }, *const states[] = { "open", "closed" };
        static const struct { const char *first, *expected; } lines[] = {
                { "Filiale,Tür,Fenster", ") Filiale:t,Tür:t,Fenster:t" }, /* none of them stands below */
                { "Bonn,closed,open", "unnamed c1:t,c2:t,c3:t" },
                { "Hamm,closed,zu", "unsure Hamm:t,closed:t,zu:t" },
        };
        rq_buf text = {0};
        (void) state;
        for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
                char file[2048];
                int size = snprintf(file, sizeof file, "%s\n", lines[i].first);
                for (int row = 0; row < 90; row++)
                        size += snprintf(file + size, sizeof file - (size_t) size, "%s,%s,%s\n",
                                         cities[row * row % 7 % 3], states[row * row % 11 % 2],
                                         states[row * row % 13 % 2]);
                text.size = 0;
                read_file(file, (size_t) size, 4096, &plain, &text);
                assert_int_equal(rq_buf_append(&text, "", 1), RQ_OK);
                if (strstr((const char *) text.data, lines[i].expected) == NULL)
                        fail_msg("%s gives %s", lines[i].first, (const char *) text.data);
        }
        /* Sorted names, below a line that isn't in their order and a year that no value is like. */
        char file[2048];
        int size = snprintf(file, sizeof file, "Wer,2025,2026\n");
        for (int i = 0; i < 120; i++)
                size += snprintf(file + size, sizeof file - (size_t) size, "%c%cn,%d.5,%d.25\n", 'A' + i / 10,
                                 'a' + i % 10, i * 7 % 5, i % 3);
        text.size = 0;
        read_file(file, (size_t) size, 4096, &plain, &text);
        assert_int_equal(rq_buf_append(&text, "", 1), RQ_OK);
        assert_non_null(strstr((const char *) text.data, ") Wer:t,2025:r,2026:r"));
        rq_buf_done(&text);
        /* Usual names tell in a short table, too, but not if they stand below as well, or in a list. */
        gives("name,city\nAnn,Berlin\nBob,Bonn\n", "2('Ann','Berlin') 3('Bob','Bonn') name:t,city:t");
        gives("Vorname;Ort\nAnn;Berlin\n", "2('Ann','Berlin') Vorname:t,Ort:t");
        gives("shop_name,home_town\nAnn,Berlin\n", "2('Ann','Berlin') shop_name:t,home_town:t");
        gives("name,My shop\nversion,new\n", "2('version','new') unsure name:t,My shop:t");
        gives("city\nbeach\nforest\n", "2('beach') 3('forest') unsure city:t");
        gives("Ann,Berlin\nBob,Bonn\n", "2('Bob','Bonn') unsure Ann:t,Berlin:t");
        gives("1\n123456789012345678901234567890\n", "1('1') 2('123456789012345678901234567890') unnamed c1:t");
        /* Years long ago, above few values. */
        gives("Land,1700,1800,1900\nItaly,,,5\nSpain,,,6\n", "2('Italy',~,~,'5') 3('Spain',~,~,'6') "
                                                             "Land:t,1700:t,1800:t,1900:i");
}

/* A program that separates by tabs mostly puts no quotes around values, and no backslash before anything. */
static void test_tabs(void **state) {
        char *late = test_malloc(256 * 1024), *end = late;
        rq_buf text = {0};
        (void) state;
        gives("id\tnote\n1\t\"big\" one\n2\tC:\\temp\\new\n",
              "2('1','\"big\" one') 3('2','C:\\temp\\new') id:i,note:t");
        gives("id\tnote\n1\t\"big one\n2\tworld\"\n", "2('1','\"big one') 3('2','world\"') id:i,note:t");
        gives("id\tnote\n1\t\"big one\n2\tworld\n", "2('1','\"big one') 3('2','world') id:i,note:t");
        gives("id\tnote\n1\t\"a\nb\"\n2\tx\n", "2('1','a\nb') 4('2','x') id:i,note:t");
        gives("id\tnote\n1\t\"a \"\"b\"\"\"\n2\t\"big\" one\n",
              "2('1','a \"b\"') 3!text follows a closing quote: write a quote inside a value as \"\" "
              "id:i,note:t");
        gives("id\tp\n1\tC:\\\\new\n",
              "2!C:\\\\new: a backslash may be literal or start an escape, as in \\n: pass escape=none or "
              "escape=backslash id:t,p:t");
        gives("a,b\n1,\"x \\\"y\\\" z\"\n", "2!text follows a closing quote: pass escape=backslash, because this "
                                           "file writes a quote inside a value as \\\" a:t,b:t");
        /* The first quote is far below the lines that are looked at. */
        end += sprintf(end, "id\tnote\n");
        for (int i = 0; i < 9000; i++)
                end += sprintf(end, "%d\tplain\n", i);
        (void) sprintf(end, "1\t\"big\" one\n2\t\"x\"\n");
        read_file(late, strlen(late), 4096, &plain, &text);
        assert_int_equal(rq_buf_append(&text, "", 1), RQ_OK);
        assert_non_null(strstr((const char *) text.data, " 9002('1','\"big\" one') 9003('2','\"x\"') id:i,note:t"));
        rq_buf_done(&text);
        test_free(late);
}

/* 1.200 is 1200 where people write 1,5. */
static void test_points_behind_thousands(void **state) {
        static const params comma = { .table = TEXT("t"), .decimal = TEXT("comma") },
                            point = { .table = TEXT("t"), .decimal = TEXT("point") };
        static const char file[] = "Jahr;Umsatz\n2024;950\n2025;1.200\n",
                          asked[] = "column Umsatz: the point in 1.200 may be a decimal point or a thousands "
                                    "separator: pass decimal=point or decimal=comma";
        (void) state;
        gives(file, asked);
        gives_with(file, &comma, "2('2024'='2024','950'='950') 3('2025'='2025','1.200'='1200') Jahr:i,Umsatz:i");
        gives_with(file, &point, "2('2024'='2024','950'='950') 3('2025'='2025','1.200'='1.200') Jahr:i,Umsatz:r");
        gives("a;b\n1.200;0.125\n1.25;2\n", "2('1.200','0.125') 3('1.25','2') a:r,b:r");
        gives("a,b\n1.200,5\n", "2('1.200','5') a:r,b:i");
        gives("a\tb\n1.200\t5\n", "2('1.200','5') a:r,b:i");
        gives("Umsatz\tb\n1.200\t1,5\n", asked);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_first_row),        cmocka_unit_test(test_values_below_names),
                cmocka_unit_test(test_numbers_as_names), cmocka_unit_test(test_names_above_texts),
                cmocka_unit_test(test_names_over_two_lines),
                cmocka_unit_test(test_titles),           cmocka_unit_test(test_lines_above_names),
                cmocka_unit_test(test_line_ends),        cmocka_unit_test(test_tabs),
                cmocka_unit_test(test_points_behind_thousands), cmocka_unit_test(test_null_as_a_word),
                cmocka_unit_test(test_more_numbers_as_names),
        };
        return cmocka_run_group_tests_name("csv_files", tests, NULL, NULL);
}
