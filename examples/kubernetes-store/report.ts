import type { Print } from '../helpers/faults.ts';
import type { Finding, Verdict } from './verdict.ts';
import type { Watch } from './watch.ts';

/** How many findings of each kind are printed. */
const MAX_PRINTED = 5;

/** Prints the first few findings of each kind, and a summary. */
export function report(print: Print, kills: number, verdict: Verdict, watches: ReadonlyMap<string, Watch>): void {
  const { findings, ...counts } = verdict;
  const count = (kind: Finding['kind']): number => {
    const found = findings.filter((finding) => finding.kind === kind);
    for (const { text } of found.slice(0, MAX_PRINTED)) print({ event: 'finding', kind, text }, `WRONG: ${text}`);
    return found.length;
  };
  const [lost, missed] = [count('lost'), count('missed')];
  const [outOfOrder, unexpected] = [count('outOfOrder'), count('unexpected')];
  const streams = [...watches].map(([of, { resumed, gaps }]) => ({ of, resumed, gaps }));
  const row = (name: string, value: number, note = ''): string =>
    `${name.padEnd(20)}${value.toLocaleString('en').padStart(8)}  ${note}`.trimEnd();
  const lines = [
    row('kills', kills),
    row('acknowledged writes', counts.acknowledged),
    row('lost', lost),
    row('unknown outcomes', counts.unknown, `${counts.unknownStored} of them took effect`),
    row('events expected', counts.eventsExpected, `by each of ${watches.size} watches`),
    row('missed', missed),
    row('out of order', outOfOrder),
    row('unexpected', unexpected),
    '',
    ...streams.map(({ of, resumed, gaps }) => `The watch of ${of} resumed ${resumed} times, ${gaps} after a gap.`),
  ];
  const summary = { event: 'summary', kills, ...counts, lost, missed, outOfOrder, unexpected, watches: streams };
  print(summary, `\n${lines.join('\n')}`);
}
