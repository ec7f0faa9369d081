#include "bench/plot.h"

#include <math.h>

enum { WIDTH = 720, HEIGHT = 400, LEFT = 70, RIGHT = 20, TOP = 40, BOTTOM = 45 };

static const double shares[] = { 0, 0.5, 0.9, 0.99, 0.999, 0.9999 };
enum { SHARES = sizeof shares / sizeof shares[0] };

/* Each further nine is as wide as the one before. */
static double x_of(double share) {
        const double nines = -log10(1 - share) / -log10(1 - shares[SHARES - 1]);
        return (double) LEFT + nines * (WIDTH - LEFT - RIGHT);
}

static double y_of(double us, double highest_us) {
        return HEIGHT - BOTTOM - us / highest_us * (HEIGHT - TOP - BOTTOM);
}

/* 1, 2 or 5 times a power of ten, so that there are four to ten lines. */
static double step_of(double highest) {
        const double power = pow(10, floor(log10(highest)));
        return highest / power >= 5 ? power : highest / power >= 2 ? power / 2 : power / 5;
}

void plot_percentiles(FILE *out, const histogram *h, const char *title) {
        const double highest_us = fmax(1, (double) histogram_at(h, shares[SHARES - 1]));
        const double step = step_of(highest_us);
        (void) fprintf(out,
                       "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\" font-family=\"sans-serif\" "
                       "font-size=\"12\">\n<rect width=\"100%%\" height=\"100%%\" fill=\"white\"/>\n"
                       "<text x=\"%d\" y=\"22\" font-size=\"14\">%s</text>\n",
                       WIDTH, HEIGHT, LEFT, title);
        for (double us = 0; us <= highest_us; us += step)
                (void) fprintf(out,
                               "<line x1=\"%d\" x2=\"%d\" y1=\"%.1f\" y2=\"%.1f\" stroke=\"#ddd\"/>"
                               "<text x=\"%d\" y=\"%.1f\" text-anchor=\"end\">%g ms</text>\n",
                               LEFT, WIDTH - RIGHT, y_of(us, highest_us), y_of(us, highest_us), LEFT - 8,
                               y_of(us, highest_us) + 4, us / 1000);
        for (unsigned i = 0; i < SHARES; i++)
                (void) fprintf(out, "<text x=\"%.1f\" y=\"%d\" text-anchor=\"middle\">%g %%</text>\n", x_of(shares[i]),
                               HEIGHT - BOTTOM + 20, shares[i] * 100);
        (void) fprintf(out, "<polyline fill=\"none\" stroke=\"#06c\" stroke-width=\"2\" points=\"");
        for (double nines = 0; nines <= 4; nines += 0.02) {
                const double share = 1 - pow(10, -nines);
                (void) fprintf(out, "%.1f,%.1f ", x_of(share), y_of((double) histogram_at(h, share), highest_us));
        }
        (void) fprintf(out, "\"/>\n</svg>\n");
}
