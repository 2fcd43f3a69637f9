// The child process that starts three processes of Raft groups, and keeps every group busy.
import { join } from 'node:path';
import { Child } from '../child.ts';
import { closeAtEnd, scratchOfProcess } from '../compare/servers.ts';
import { serve, type Timing } from '../compare/subject.ts';
import { freePorts } from '../ports.ts';
import type { Question } from './member.ts';

export type Setup = keyof typeof GROUPS;

const GROUPS = { '100 groups': 100, 'one group': 1 };
const CALLERS = 600;

serve(async (setup: Setup) => {
  const groups = GROUPS[setup];
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [`n${at}`, `127.0.0.1:${port}`]));
  const children = await Promise.all(
    Object.keys(members).map(async (id) => {
      const child = closeAtEnd(new Child<Question, number>(new URL('member.ts', import.meta.url)));
      await child.ask({ id, members, groups, directory: join(scratchOfProcess().directory, id) });
      return child;
    }),
  );
  async function run(entries: number): Promise<Timing> {
    const proposals = { callers: CALLERS / groups, entriesPerCaller: Math.ceil(entries / CALLERS) };
    const counts = await Promise.all(children.map((child) => child.ask(proposals)));
    return { count: counts.reduce((sum, count) => sum + count) };
  }
  return { entries: { run } };
});
