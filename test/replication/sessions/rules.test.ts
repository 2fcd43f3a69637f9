import { describe, expect, it } from 'vitest';
import { plainCommand, sessionRules, withSessions } from '../../../src/entries/host/sessions.js';
import { anyLog, digest } from './any-log.js';
import { bytes, collect, cut, Ledger, Log, refused, result } from './ledger.js';

/** What version 0.1.0 made of `anyLog(1)`, `anyLog(2)` and so on. */
const FIRST_VERSION = [
  '60cf846ce8a51532',
  'a339549d2aa04462',
  '64c7bf4e50b43dc9',
  'caabd30a78541a29',
  '1bfd67d6a41e3817',
  '6e52a39507e92fad',
  '7f9b5e4b9b2bdf5b',
  '044d5aa94aeaf285',
];

/** A command for rules of a given version, with what follows that. */
const rulesCommand = (...rest: number[]): Uint8Array => Uint8Array.of(0xfe, 0x51, 0x53, 0x45, 0x53, ...rest);

describe('a log that began with the first version', () => {
  it.each(FIRST_VERSION.map((expected, i) => [i + 1, expected] as const))(
    'is answered and kept as by that version, byte for byte (%d)',
    async (seed, expected) => {
      expect(await digest(withSessions(new Ledger()), anyLog(seed))).toBe(expected);
    },
  );

  it('follows the newest rules from the command on that says so', async () => {
    const log = new Log('long ago');
    expect(log.machine.status().rules).toBeUndefined();
    expect(await log.one(sessionRules())).toEqual({ type: 'done' });
    expect(log.machine.status().rules).toBe(2);
  });

  it('keeps its sessions and what they remember when it does', async () => {
    const log = new Log('long ago');
    const session = await log.open('a');
    await log.append(log.command(session, 1, 'x'), sessionRules(), sessionRules());
    expect(await log.one(log.command(session, 1, 'x'))).toEqual(result('1: x'));
  });

  it('leads to equal members, though one of them has its sessions from a snapshot of that version', async () => {
    const [one, other] = [new Log('long ago'), new Log('long ago')];
    for (const id of ['a', 'b', 'c']) await one.open(id);
    await other.machine.restore(cut(await one.snapshot(), 9));
    other.index = one.index;
    for (const log of [one, other]) {
      log.nowMs += 10_000_000;
      await log.append(
        sessionRules(),
        log.keepAlive(2),
        { type: 'open', stampMs: log.nowMs + 5, id: 'd' },
        log.keepAlive(1),
      );
    }
    expect(await other.snapshot()).toEqual(await one.snapshot());
  });
});

describe('a new log', () => {
  it('follows the newest rules', () => {
    expect(new Log().machine.status().rules).toBe(2);
  });

  it('brings the first command of the state machine inside along, and answers it', async () => {
    const ledger = Object.assign(new Ledger(), { firstCommand: () => bytes('begin') });
    const machine = withSessions(ledger);
    expect(await machine.apply([{ index: 3, data: machine.firstCommand() }])).toEqual([result('1: begin')]);
    expect(ledger.batches).toEqual([[[3, 'begin']]]);
  });

  it('may begin with an empty command of the state machine inside', async () => {
    const ledger = Object.assign(new Ledger(), { firstCommand: () => new Uint8Array(0) });
    const machine = withSessions(ledger);
    await machine.apply([{ index: 1, data: machine.firstCommand() }]);
    expect(ledger.lines).toEqual(['']);
  });
});

describe('rules that this version does not know', () => {
  it.each([
    ['without anything else', rulesCommand(3)],
    ['in another form', rulesCommand(3, 9, 9, 9)],
  ])('end the member, which would have another state than the others: %s', async (_, command) => {
    const log = new Log();
    await expect(log.one(command)).rejects.toMatchObject({ code: 'unknown-rules' });
  });

  it('are refused where they are proposed, so that no client can end the members', () => {
    const { machine } = new Log();
    expect(() => machine.checkCommand?.(rulesCommand(3))).toThrow(expect.objectContaining({ code: 'unknown-rules' }));
    machine.checkCommand?.(sessionRules());
  });

  it.each([
    ['rules that are not the next ones', rulesCommand(4)],
    ['rules of version 0', rulesCommand(0, 0)],
    ['bytes behind the command', rulesCommand(2, 0, 1)],
    ['two commands inside', rulesCommand(2, 2, 1)],
    ['no version', rulesCommand()],
    ['the first byte alone', Uint8Array.of(0xfe, 3)],
  ])('are not meant by %s, which members of all versions refuse', async (_, command) => {
    expect(await new Log().one(command)).toEqual(refused('malformed'));
  });
});

it('rules are never gone back from', async () => {
  const log = new Log();
  expect(await log.one(rulesCommand(1, 0))).toEqual({ type: 'done' });
  expect(log.machine.status().rules).toBe(2);
});

it('the state machine inside may refuse its own commands where they are proposed', () => {
  const checked: string[] = [];
  const checkCommand = (command: Uint8Array): void => void checked.push(new TextDecoder().decode(command));
  const machine = withSessions(Object.assign(new Ledger(), { checkCommand }));
  for (const command of [plainCommand(bytes('x')), sessionRules(), bytes('y')]) machine.checkCommand?.(command);
  expect(checked).toEqual(['x']);
});

it('a snapshot of a new log is refused by the first version, which cannot go on with it', async () => {
  const [magic, version] = [await collect(new Log().machine.snapshot()), 4];
  expect(magic[version]).toBe(2);
  expect((await collect(new Log('long ago').machine.snapshot()))[version]).toBe(1);
});
