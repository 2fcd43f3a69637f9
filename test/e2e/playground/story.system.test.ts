import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Run } from '../../../examples/playground/cluster/run.ts';
import { opening, tour, type Step } from '../../../examples/playground/cluster/story.ts';
import { guides } from '../../../examples/playground/guides.ts';

const leaderOf = (run: Run): string => run.cluster.lastLeader!.id;
const stopLeader = (run: Run): void => run.act({ type: 'stop', node: leaderOf(run) });
const write = (run: Run): void => run.act({ type: 'write', node: leaderOf(run) });

function waitFor(run: Run, condition: () => boolean): void {
  for (const end = run.now + 3000; !condition() && run.now < end;) run.goTo(run.now + 5);
}

/** The user actions that each tour step asks for, by step title. */
const userActions: Readonly<Record<string, (run: Run) => void>> = {
  'Stop the leader'(run) {
    waitFor(run, () => run.cluster.lastLeader !== null);
    stopLeader(run);
  },
  'One server'(run) {
    write(run);
    run.goTo(run.now + 50);
    stopLeader(run);
  },
  'Three servers': write,
  'An election': stopLeader,
  'A split'(run) {
    const before = leaderOf(run);
    waitFor(run, () => leaderOf(run) !== before);
    write(run);
  },
  'Together again'() {},
  'A lost disk'(run) {
    const lost = run.cluster
      .members()
      .find(
        (id) =>
          id !== leaderOf(run) &&
          run.cluster.chronicle.events.some(
            ({ event }) => event.type === 'acted' && event.action.type === 'wipe' && event.action.node === id,
          ),
      )!;
    run.act({ type: 'add', node: 'n4' });
    waitFor(run, () => run.cluster.configuration().voters.length === 4);
    run.goTo(run.now + 100);
    run.act({ type: 'remove', node: lost });
  },
};

it.each([opening as Step, ...tour].map((step, i, all) => ({ title: step.title, step, before: all[i - 1] })))(
  'the tour step “$title” completes only after the user follows its instructions',
  ({ title, step, before }) => {
    const run = step.begin(before?.begin(opening.begin()) ?? opening.begin());
    expect(step.reached(run)).toBe(false);
    userActions[title]!(run);
    waitFor(run, () => step.reached(run));
    expect(step.reached(run)).toBe(true);
  },
);

it('the playground links only to guide sections that exist', () => {
  const missing = Object.values(guides).filter(({ page, section }) => {
    const text = readFileSync(`docs/guide/${page}.md`, 'utf8');
    const headings = Array.from(text.matchAll(/^#+ (.*)$/gm), ([, heading]) => heading!);
    const slugs = headings.map((heading) =>
      heading
        .toLowerCase()
        .replace(/[^\w -]/g, '')
        .replaceAll(' ', '-'),
    );
    return !slugs.includes(section);
  });
  expect(missing).toEqual([]);
});
