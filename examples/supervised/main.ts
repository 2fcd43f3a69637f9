/**
 * An agent supervises three members of a replicated store under load. It then deploys a version that crashes after a
 * while, detects the failure, and rolls back automatically. No call fails. `--keep` also opens a web page where you can
 * watch, kill members and redeploy that version.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Part } from 'quorate/inspect';
import type { OpenInspection } from 'quorate/inspect/node';
import { openAgent, type Agent } from 'quorate/supervisor';
import { freeAddresses } from '../helpers/free-addresses.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { Load } from './load.ts';
import { parseOptions, type Options } from './options.ts';

const MEMBER = fileURLToPath(new URL('./member.ts', import.meta.url));

async function main(): Promise<number> {
  const options = parseOptions(process.argv.slice(2));
  const folder = mkdtempSync(join(tmpdir(), 'quorate-supervised-'));
  try {
    return await run(options, folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function run(options: Options, folder: string): Promise<number> {
  const [a, b, c] = (await freeAddresses(3)) as [string, string, string];
  const members = { a, b, c };
  await using agent = await openClusterAgent(options, folder, members);
  agent.events(({ name, message }) => print(options, { event: name, message }, message));
  return await Promise.race([deployBadVersion(agent, options, new Load(members)), interrupted]);
}

function openClusterAgent(
  { failsAfter }: Options,
  folder: string,
  members: Readonly<Record<string, string>>,
): Promise<Agent> {
  const versions = join(folder, 'versions');
  for (const [version, failsAfterMs] of [
    ['good', null],
    ['bad', failsAfter * 1000],
  ] as const) {
    mkdirSync(join(versions, version), { recursive: true });
    writeFileSync(join(versions, version, 'version.json'), JSON.stringify({ failsAfterMs }));
  }
  const node = [process.execPath, ...process.execArgv];
  const program = (id: string) => ({
    command: [...node, MEMBER, id, join(folder, `member-${id}`), JSON.stringify(members), versions],
    cwd: process.cwd(), // so that the loader can be resolved
    ready: 'message',
  });
  return openAgent({
    directory: join(folder, 'agent'),
    versions,
    version: 'good',
    programs: Object.fromEntries(Object.keys(members).map((id) => [id, program(id)])),
    rollout: { canaryMs: 1000, settleMs: 500, watchMs: 3000 * failsAfter },
  });
}

async function deployBadVersion(agent: Agent, options: Options, load: Load): Promise<number> {
  await agent.ready();
  load.start();
  await using _page = options.keep ? await openPage(agent, load, options) : null;
  agent.deploy('bad');
  const { phase, reason } = await waitForRollout(agent);
  if (options.keep) {
    print(options, { event: 'kept', phase, reason }, `\nThe version is ${phase}: ${reason}. Ctrl-C ends all.`);
    await interrupted;
  }
  const report = await load.stop();
  print(
    options,
    { event: 'summary', phase, reason, ...report },
    `\nThe version is ${phase}: ${reason}.\n${report.calls} calls, ${report.failed} failed, ${report.lost} writes lost, the slowest took ${report.slowestMs} ms.`,
  );
  for (const error of new Set(load.errors)) process.stderr.write(`${error}\n`);
  return phase === 'reverted' && report.calls > 0 && report.failed + report.lost === 0 ? 0 : 1;
}

async function waitForRollout(agent: Agent): Promise<{ readonly phase: string; readonly reason: string | null }> {
  for (;;) {
    const rollout = agent.status().rollout!;
    if (rollout.phase === 'done' || rollout.phase === 'reverted') return rollout;
    await new Promise<void>((resolve) => {
      const unsubscribe = agent.events(() => {
        unsubscribe();
        resolve();
      });
    });
  }
}

/** Shows the agent and the load, with a command that kills members. */
async function openPage(agent: Agent, load: Load, options: Options): Promise<OpenInspection> {
  const { openInspection } = await import('quorate/inspect/node');
  const token = randomBytes(16).toString('hex');
  const page = await openInspection({ agent, load: loadPart(agent, load) }, { port: options.port, token });
  const url = `${page.url}#token=${token}`;
  print(options, { event: 'page', url }, `\nOpen ${url} to watch, deploy or kill.\n`);
  return page;
}

function loadPart(agent: Agent, load: Load): Part {
  const names = (): string[] => agent.status().programs.map(({ name }) => name);
  return {
    status: () => load.report,
    commands: {
      kill: {
        description: 'Kills a member without a warning. The agent starts it again.',
        args: { member: { type: 'text', description: 'its name', choices: names } },
        run({ member }) {
          const program = agent.status().programs.find(({ name }) => name === member);
          if (program?.pid) process.kill(program.pid, 'SIGKILL');
        },
      },
    },
  };
}

function print({ json }: Options, data: object, text: string): void {
  process.stdout.write(json ? `${JSON.stringify(data)}\n` : `${text}\n`);
}

await runProgram(main);
