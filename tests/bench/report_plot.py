"""Draws latency against load as SVG, with logarithmic axes."""

import math
import statistics

WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM = 720, 400, 64, 170, 40, 52
COLORS = ("#0072b2", "#d55e00", "#009e73")  # distinguishable with color blindness
DASHES = {"p99 ms": "none", "p50 ms": "5 4"}


def text(x, y, content, anchor="middle"):
    return '<text x="%.1f" y="%.1f" text-anchor="%s">%s</text>' % (x, y, anchor, content)


def line(points, color, dashes="none", width=1):
    return ('<polyline points="%s" fill="none" stroke="%s" stroke-width="%g" stroke-dasharray="%s"/>'
            % (" ".join("%.1f,%.1f" % point for point in points), color, width, dashes))


def draw(runs_by_rate):
    """runs_by_rate: for each offered rate, the rounds of each server. A point is the median of the rounds, and a bar is the range of their p99."""
    rates = sorted(runs_by_rate)
    values = [one[metric] for runs in runs_by_rate.values() for rounds in runs.values() for one in rounds for metric in DASHES]
    low, high = math.floor(math.log10(min(values))), math.ceil(math.log10(max(values)))
    right, bottom = WIDTH - RIGHT, HEIGHT - BOTTOM

    def x_of(rate):
        return LEFT + 24 + (right - LEFT - 48) * math.log(rate / rates[0]) / math.log(rates[-1] / rates[0])

    def y_of(ms):
        return bottom - (bottom - TOP) * (math.log10(ms) - low) / (high - low)

    shapes = ['<rect width="100%" height="100%" fill="white"/>', text(LEFT, 22, "INSERT latency in ms, one node (both axes are logarithmic)", "start"),
              text((LEFT + right) / 2, HEIGHT - 10, "offered load, INSERTs per second")]
    for ms in (10 ** power for power in range(low, high + 1)):
        shapes += [line([(LEFT, y_of(ms)), (right, y_of(ms))], "#ddd"), text(LEFT - 8, y_of(ms) + 4, f"{ms:,g}", "end")]
    shapes += [text(x_of(rate), bottom + 20, f"{rate:,}") for rate in rates]
    legend_y = TOP
    for number, (server, color) in enumerate(zip(runs_by_rate[rates[0]], COLORS, strict=True)):
        for metric, dashes in DASHES.items():
            points = []
            for rate in rates:
                rounds, x = [one[metric] for one in runs_by_rate[rate][server]], x_of(rate) + 5 * (number - 1)
                points.append((x, y_of(statistics.median(rounds))))
                shapes.append('<circle cx="%.1f" cy="%.1f" r="3" fill="%s"/>' % (*points[-1], color))
                if metric == "p99 ms":
                    shapes.append(line([(x, y_of(min(rounds))), (x, y_of(max(rounds)))], color))
            shapes += [line(points, color, dashes, 2), line([(right + 10, legend_y), (right + 34, legend_y)], color, dashes, 2),
                       text(right + 40, legend_y + 4, "%s %s" % (server, "p99" if metric == "p99 ms" else "median"), "start")]
            legend_y += 22
    return ('<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" font-family="sans-serif" font-size="13">\n%s\n</svg>\n'
            % (WIDTH, HEIGHT, WIDTH, "\n".join(shapes)))
