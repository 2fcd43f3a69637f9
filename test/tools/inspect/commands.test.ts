import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { inspect, type CommandRecord, type Inspection, type PartCommand } from '../../../src/entries/inspect.ts';
import { MAX_RUNNING } from '../../../src/tools/inspect/commands.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { ask, bearer, command, TOKEN } from './ask.ts';

/** Creates an inspection with a single command, and collects its audit records. */
function withCommand(run: PartCommand['run'], args: PartCommand['args'] = {}): [Inspection, CommandRecord[]] {
  const records: CommandRecord[] = [];
  const part = { status: () => ({}), commands: { act: { description: 'Acts.', args, run } } };
  const { clock } = new VirtualTime();
  const token = { ann: TOKEN, ci: `${TOKEN}-2` };
  return [inspect({ part }, { token, clock, onCommand: (record) => records.push(record) }), records];
}

it('`inspect` records the user, arguments, time and outcome of each command', async () => {
  const [inspection, records] = withCommand(({ to }) => ({ leader: to }), { to: { type: 'text', description: 'who' } });
  const { status, json } = await command(inspection, 'part/act', { to: 'b' });
  const record = {
    who: 'ann',
    part: 'part',
    command: 'act',
    args: { to: 'b' },
    at: '2023-11-14T22:13:20.000Z',
    tookMs: 0,
  };
  expect(records).toEqual([{ ...record, outcome: 'done' }]);
  expect([status, json]).toEqual([200, { ...record, outcome: 'done', result: { leader: 'b' } }]);
  const events = await ask(inspection, '/events', { headers: { authorization: `Bearer ${TOKEN}-2` } });
  expect(events.json).toMatchObject([
    { part: 'part', name: 'command', message: 'ann ran the command act (to: b): done' },
  ]);
});

it.each([
  ['failed', 409, new QuorateError('not-leader', 'b leads')],
  ['unknown', 504, new QuorateError('timeout', 'no answer', { outcome: 'unknown' })],
  ['unknown', 504, new TypeError('x is undefined')],
])("maps a command's error to outcome %s and HTTP status %i", async (outcome, status, error) => {
  const [inspection, records] = withCommand(() => Promise.reject(error));
  expect(await command(inspection, 'part/act')).toMatchObject({
    status,
    json: { outcome, error: { message: error.message } },
  });
  expect(records).toMatchObject([{ outcome, error: { code: error instanceof QuorateError ? error.code : 'error' } }]);
});

it.each([
  [{ to: 7 }, 'to is 7; it must be a text: who'],
  [{}, 'to is undefined; it must be a text: who'],
  [{ to: '' }, 'to is ""; it must be a text: who'],
  [{ to: 'b', weight: '5' }, 'weight is "5"; it must be a number from 0 to 9'],
  [{ to: 'd' }, 'to is "d"; it must be one of "b", "c"'],
  [{ to: 'b', weight: -1 }, 'weight is -1; it must be a number from 0 to 9'],
  [{ to: 'b', weight: 10 }, 'weight is 10; it must be a number from 0 to 9'],
  [{ to: 'b', now: 'yes' }, 'now is "yes"; it must be true or false'],
  [{ to: 'b', other: 1 }, 'an argument is "other"; it must be an argument of this command: to, weight, now'],
  [['b'], 'the body is an array; it must be a JSON object with the arguments by name; {} for none'],
])('rejects the arguments %j without running the command', async (args, message) => {
  const [inspection, records] = withCommand(() => 'done', {
    to: { type: 'text', description: 'who', choices: () => ['b', 'c'] },
    weight: { type: 'number', description: 'how much', min: 0, max: 9, optional: true },
    now: { type: 'boolean', description: 'whether at once', optional: true },
  });
  expect(await command(inspection, 'part/act', args)).toMatchObject({ status: 400, json: { error: { message } } });
  expect(records).toEqual([]);
});

it('returns 404 for unknown commands and parts, including `Object.prototype` names', async () => {
  const [inspection] = withCommand(() => 'done');
  for (const path of ['part/toString', 'part/no', 'constructor/act', 'no/act']) {
    expect([path, (await command(inspection, path)).status]).toEqual([path, 404]);
  }
});

it('returns 405 and suggests POST when a command is requested with GET', async () => {
  const inspection = inspect({ part: { status: () => null } }, { token: TOKEN });
  const { status, json } = await ask(inspection, '/commands/part/pause', { headers: bearer });
  expect([status, json.error.message]).toEqual([
    405,
    '/commands/part/pause does not accept GET; use POST for commands, else GET',
  ]);
});

it('runs at most MAX_RUNNING commands concurrently', async () => {
  let end = (): void => {};
  const ended = new Promise<void>((resolve) => (end = resolve));
  let running = 0;
  let full = (): void => {};
  const isFull = new Promise<void>((resolve) => (full = resolve));
  const [inspection] = withCommand(() => {
    if (++running === MAX_RUNNING) full();
    return ended;
  });
  const given = Array.from({ length: MAX_RUNNING }, () => command(inspection, 'part/act'));
  await isFull;
  expect(await command(inspection, 'part/act')).toMatchObject({ status: 503, json: { error: { code: 'overloaded' } } });
  end();
  expect((await Promise.all(given)).map(({ status }) => status)).toEqual(given.map(() => 200));
  expect((await command(inspection, 'part/act')).status).toBe(200);
});

it('aborts running commands when the inspection is closed', async () => {
  let began = (): void => {};
  const running = new Promise<void>((resolve) => (began = resolve));
  const [inspection, records] = withCommand((_, signal) => {
    began();
    return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));
  });
  const answer = command(inspection, 'part/act');
  await running;
  await inspection.close();
  expect(await answer).toMatchObject({ status: 504, json: { error: { code: 'closed' } } });
  expect(records).toMatchObject([{ outcome: 'unknown' }]);
});

it('failed commands release their concurrency slots', async () => {
  const commands = { go: { description: 'Fails.', run: (): Promise<void> => Promise.reject(new Error('no')) } };
  await using inspection = inspect({ part: { status: () => null, commands } }, { token: TOKEN });
  for (let i = 0; i < MAX_RUNNING; i++) await command(inspection, 'part/go');
  expect((await command(inspection, 'part/go')).json).toMatchObject({ error: { message: 'no' } });
});

it('rejects a string argument longer than 1024 characters', async () => {
  const args = { why: { type: 'text', description: 'the reason' } } as const;
  const commands = { go: { description: 'Does nothing.', args, run: () => null } };
  await using inspection = inspect({ part: { status: () => null, commands } }, { token: TOKEN });
  expect((await command(inspection, 'part/go', { why: 'x'.repeat(1024) })).status).toBe(200);
  expect((await command(inspection, 'part/go', { why: 'x'.repeat(1025) })).status).toBe(400);
});

it.each([
  { weight: 0, now: false },
  { weight: 9, now: true },
])('a command receives the valid arguments %j unchanged', async (args) => {
  const [inspection] = withCommand((given) => given, {
    weight: { type: 'number', description: 'how much', min: 0, max: 9 },
    now: { type: 'boolean', description: 'whether at once' },
  });
  expect((await command(inspection, 'part/act', args)).json.result).toEqual(args);
});
