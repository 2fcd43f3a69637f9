import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Estimate } from 'quorate/testing';
import { drawDetectors } from '../../docs/pictures/draw-detectors.ts';
import { formatTable } from '../../scripts/bench/table.ts';
import { analytic, methods, rows, type Method } from '../detector/chen-simulation.ts';
import { bertier, contenders } from '../detector/contenders.ts';
import { WAN_TRACES, Comparison, TARGETS, type Replay, type PooledResult } from '../detector/quality.ts';
import { DEFAULTS, type Case, type Report, type Suite } from '../harness.ts';

/*
 * Compares the frequency and duration of false positives, and the detection time, on identical traces: two WAN traces
 * with equalized mean detection times, and the link from Chen's simulation with bounded detection times.
 *
 * Nothing is timed, so the output is deterministic. Each round uses a new seed, and all rounds are pooled. Trace length
 * scales with `--seconds`: by default 400,000 heartbeats for a WAN and 4 million for Chen's link. `null` means that the
 * detector cannot reach the target, or had no false positives.
 */
const comparison = new Comparison();
/** The indexes of the detection times shown in the tables. */
const COLUMNS = [200, 250, 300, 350, 400, 500, 1000, 2000].map((target) => TARGETS.indexOf(target));
const names = [...contenders.map(({ name }) => name), bertier.name];
const chenNames = Object.keys(methods) as Method[];

const figures = {
  'mistake recurrence': ['ms', ({ recurrenceMs }: PooledResult) => recurrenceMs.value],
  'mistake duration': ['ms', ({ durationMs }: PooledResult) => durationMs.value],
  'query accuracy': ['ratio', ({ queryAccuracy }: PooledResult) => queryAccuracy],
  'detection time': ['ms', ({ detectionTimeMs }: PooledResult) => detectionTimeMs],
} as const;

/** The cases for one detector at one target or bound. */
function casesOf(title: string, play: Replay, index: number): Case[] {
  return Object.entries(figures).map(([figure, [unit, of]]) => {
    const value = (): number => {
      const pooled = play.pooled(index);
      return pooled === null ? NaN : of(pooled);
    };
    let round = 0;
    const measure = async (seconds: number): Promise<number> => {
      await comparison.run(round++, seconds);
      return value();
    };
    return { name: `${title}: ${figure}`, unit, measure, total: value };
  });
}

/** The values predicted by the paper's formulas, for comparison. */
function analysis(bound: number): Case[] {
  const { mistakeRecurrenceMs, mistakeDurationMs } = analytic(bound);
  const title = `Chen's link, analysis of NFD-S, within ${bound} ms`;
  return [
    { name: `${title}: mistake recurrence`, unit: 'ms', measure: () => mistakeRecurrenceMs },
    { name: `${title}: mistake duration`, unit: 'ms', measure: () => mistakeDurationMs },
  ];
}

const suite: Suite = () => {
  const areas = WAN_TRACES.flatMap((area) =>
    names.flatMap((name) => {
      const play = comparison.find(area, name);
      if (name === bertier.name) return casesOf(`${area}, ${name}`, play, 0);
      return TARGETS.flatMap((target, i) => casesOf(`${area}, ${name} at ${target} ms`, play, i));
    }),
  );
  const chen = rows.flatMap(({ bound }, i) => [
    ...chenNames.flatMap((name) =>
      casesOf(`Chen's link, ${name} within ${bound} ms`, comparison.find('chen', name), i),
    ),
    ...analysis(bound),
  ]);
  const [first, ...others] = [...areas, ...chen] as [Case, ...Case[]];
  return [{ ...first, close: () => comparison.close() }, ...others];
};

export default suite;

const AREA_NAMES = { stationary: 'stationary', bursts: 'losses in bursts, slow messages in spells' };

/**
 * Formats tables and draws a chart. With default options the chart goes to `docs/pictures`, otherwise to the temporary
 * folder.
 */
export const report: Report = (_results, { seconds, rounds }) => {
  const panels = WAN_TRACES.map((area) => ({
    title: `Wide area, ${AREA_NAMES[area]}`,
    curves: names.map((name) => ({ name, points: pointsOf(area, name) })),
  }));
  const isDefault = seconds === DEFAULTS.seconds && rounds === DEFAULTS.rounds;
  const [folder, name] = [isDefault ? 'docs/pictures' : tmpdir(), 'detector-quality.svg'];
  drawDetectors(panels, isDefault ? name : pathToFileURL(join(folder, name)).href);
  process.stderr.write(`The mistakes an hour are drawn in ${join(folder, name)}\n`);
  return [...WAN_TRACES.map(areaReport), chenReport()].join('\n');
};

function pointsOf(area: (typeof WAN_TRACES)[number], name: string) {
  const play = comparison.find(area, name);
  return (name === bertier.name ? [0] : TARGETS).map((_, i) => {
    const pooled = play.pooled(i);
    return pooled && { detectionTimeMs: pooled.detectionTimeMs, mistakesPerHour: perHour(pooled) };
  });
}

const perHour = ({ mistakes, observedMs }: PooledResult): number => (3_600_000 * mistakes) / observedMs;
const formatNumber = (value: number): string => value.toLocaleString('en', { maximumSignificantDigits: 3 });

function areaReport(area: (typeof WAN_TRACES)[number]): string {
  const [untunedName, ...swept] = [bertier.name, ...contenders.map(({ name }) => name)];
  const { observedMs } = comparison.find(area, untunedName).pooled(0)!;
  const tables: Record<string, (pooled: PooledResult) => string> = {
    'mistakes an hour': (pooled) => formatNumber(perHour(pooled)),
    'how long a mistake lasts, ms': ({ mistakes, durationMs }) =>
      mistakes === 0 ? '' : formatNumber(durationMs.value),
    'query accuracy': ({ queryAccuracy }) => queryAccuracy.toFixed(6),
    'value of the knob': ({ knob }) => formatNumber(knob),
  };
  const columns = Object.fromEntries(COLUMNS.map((i) => [`${TARGETS[i]!} ms`, 'right'] as const));
  const untunedResult = comparison.find(area, untunedName).pooled(0)!;
  return Object.entries(tables)
    .map(([title, cell]) => {
      const body = swept.map((name) => {
        const knob = title.includes('knob') ? `, ${contenders.find((each) => each.name === name)!.knob}` : '';
        const play = comparison.find(area, name);
        return [name + knob, ...COLUMNS.map((i) => play.pooled(i)).map((pooled) => (pooled ? cell(pooled) : '-'))];
      });
      const single = title.includes('knob')
        ? ''
        : `${untunedName} at ${formatNumber(untunedResult.detectionTimeMs)} ms: ${cell(untunedResult)}\n`;
      const head = `Wide area, ${AREA_NAMES[area]}, ${formatNumber(observedMs / 3_600_000)} hours, by detection time: ${title}\n`;
      return `${head}${formatTable({ detector: 'left', ...columns }, body)}${single}`;
    })
    .join('\n');
}

function chenReport(): string {
  const digits = (ms: number, maximumSignificantDigits: number): string =>
    (ms / 1000).toLocaleString('en', { maximumSignificantDigits });
  const seconds = ({ value, standardError }: Estimate): string => `${digits(value, 5)} ± ${digits(standardError, 2)}`;
  const columns = Object.fromEntries(chenNames.map((name) => [name, 'right'] as const));
  const body = (['mistakeRecurrenceMs', 'mistakeDurationMs'] as const).flatMap((figure) =>
    rows.map(({ bound }, i) => [
      figure === 'mistakeRecurrenceMs' ? 'T_MR' : 'T_M',
      String(bound),
      digits(analytic(bound)[figure], 6),
      ...chenNames.map((name) => {
        const { recurrenceMs, durationMs } = comparison.find('chen', name).pooled(i)!;
        return seconds(figure === 'mistakeRecurrenceMs' ? recurrenceMs : durationMs);
      }),
    ]),
  );
  const head = "Chen's link: mean recurrence and duration of mistakes in seconds, with standard errors\n";
  return head + formatTable({ what: 'left', 'within ms': 'right', 'NFD-S, analysis': 'right', ...columns }, body);
}
