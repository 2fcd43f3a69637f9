import { expect, it } from 'vitest';
import { inspect, type Part } from '../../../src/entries/inspect.js';
import { viewOf } from '../../../src/tools/inspect/cluster.js';
import { MAX_RUNNING } from '../../../src/tools/inspect/commands.js';
import { readLogStatus } from '../../../src/tools/inspect/log-status.js';
import { command, TOKEN } from './ask.js';

const part: Part = {
  status: () => null,
  commands: {
    go: {
      description: 'Does nothing.',
      args: { n: { type: 'number', description: 'how often', max: 5 } },
      run: () => null,
    },
  },
};

it('commands that have failed leave their places to later ones', async () => {
  const commands = { go: { description: 'Fails.', run: (): Promise<void> => Promise.reject(new Error('no')) } };
  await using inspection = inspect({ part: { status: () => null, commands } }, { token: TOKEN });
  for (let i = 0; i < MAX_RUNNING; i++) await command(inspection, 'part/go');
  expect((await command(inspection, 'part/go')).json).toMatchObject({ error: { message: 'no' } });
});

it('a token that is too short is refused also beside a good one', () => {
  expect(() => inspect({ part }, { token: { ann: TOKEN, bob: 'short' } })).toThrow('at least 16');
});

it('a path with more behind the command runs nothing', async () => {
  await using inspection = inspect({ part }, { token: TOKEN });
  expect((await command(inspection, 'part/go/more', { n: 1 })).json).toMatchObject({ outcome: 'failed' });
});

it('learners do not count towards how many members may fail', () => {
  const status = { id: 'a', leader: 'a', members: ['a', 'b', 'c'], learners: ['d'] };
  expect(viewOf('log', readLogStatus({ log: { status } }, 'log')!, []).mayFail).toBe(1);
});

it('a part that opens after the inspection was closed is not followed', async () => {
  let followed = 0;
  const late = Promise.resolve({ status: () => null, events: () => (followed++, () => {}) });
  await inspect({ late }).close();
  await late;
  expect(followed).toBe(0);
});

it('a text of more than 1024 characters is refused as an argument', async () => {
  const args = { why: { type: 'text', description: 'the reason' } } as const;
  const commands = { go: { description: 'Does nothing.', args, run: () => null } };
  await using inspection = inspect({ part: { status: () => null, commands } }, { token: TOKEN });
  expect((await command(inspection, 'part/go', { why: 'x'.repeat(1024) })).status).toBe(200);
  expect((await command(inspection, 'part/go', { why: 'x'.repeat(1025) })).status).toBe(400);
});
