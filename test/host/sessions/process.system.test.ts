import { it } from 'vitest';
import { expectExit } from '../../transport/expect-exit.ts';

/** Returns a client program with its own in-memory log. It exits with an error unless it reaches its last line. */
const client = (body: string): string => `
  import { openSession, withSessions } from './src/entries/host/sessions.ts';
  import { QuorateError, systemClock } from './src/entries/core.ts';

  const apply = (commands) => commands.map(() => 'applied');
  const machine = withSessions({ apply });
  let index = 0;
  let refusals = 0;
  const log = {
    async propose(data) {
      if (refusals-- > 0) throw new QuorateError('not-leader', 'another one leads');
      return (await machine.apply([{ index: ++index, data }]))[0];
    },
  };
  process.exitCode = 1;
  async function main() {
    ${body}
    process.exitCode = 0;
  }
  void main();
`;

it('a pending call keeps the process alive, and an idle session does not', async () => {
  const program = client(`
    refusals = 2;
    const session = await openSession(log, { keepAlive: true });
    refusals = 2;
    await session.propose(Uint8Array.of(1));
  `);
  await expectExit(program);
});

it('a call that is waiting only on a timer keeps the process alive', async () => {
  const program = client(`
    const session = await openSession(log);
    const { propose } = log;
    log.propose = async (data) => {
      await new Promise((resolve) => systemClock.after(50, resolve));
      return propose(data);
    };
    await session.propose(Uint8Array.of(1));
    await session.close();
  `);
  await expectExit(program);
});

it('an aborted call no longer keeps the process alive', async () => {
  const program = client(`
    const session = await openSession(log);
    refusals = Infinity;
    const signal = AbortSignal.timeout(50);
    await session.propose(Uint8Array.of(1), { signal }).catch(() => {});
  `);
  await expectExit(program);
});
