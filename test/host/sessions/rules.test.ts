import { describe, expect, it } from 'vitest';
import { plainCommand, sessionRules, withSessions } from '../../../src/entries/host/sessions.ts';
import { encodeSessionCommand } from '../../../src/host/sessions/session-command.ts';
import { bytes, collect, splitChunks, Ledger, Log, refused, result } from './ledger.ts';
import { randomLog, digest } from './random-log.ts';

/** The digests that version 0.1.0 produced for `randomLog(1)`, `randomLog(2)` and so on. */
const FIRST_VERSION_DIGESTS = [
  '60cf846ce8a51532',
  'a339549d2aa04462',
  '64c7bf4e50b43dc9',
  'caabd30a78541a29',
  '1bfd67d6a41e3817',
  '6e52a39507e92fad',
  '7f9b5e4b9b2bdf5b',
  '044d5aa94aeaf285',
];

/** Builds a rules command from a version byte and any bytes after it. */
const rulesCommand = (...rest: number[]): Uint8Array => Uint8Array.of(0xfe, 0x51, 0x53, 0x45, 0x53, ...rest);

describe('a log under the version 1 rules', () => {
  it.each(FIRST_VERSION_DIGESTS.map((expected, i) => [i + 1, expected] as const))(
    'produces the same answers and snapshots as version 0.1.0 (seed %d)',
    async (seed, expected) => {
      expect(await digest(withSessions(new Ledger()), randomLog(seed))).toBe(expected);
    },
  );

  it('switches to the newest rules on a `sessionRules()` command', async () => {
    const log = new Log('long ago');
    expect(log.machine.status().rules).toBeUndefined();
    expect(await log.appendOne(sessionRules())).toEqual({ type: 'done' });
    expect(log.machine.status().rules).toBe(2);
  });

  it('keeps its sessions and cached results when the rules are upgraded', async () => {
    const log = new Log('long ago');
    const session = await log.open('a');
    await log.append(log.command(session, 1, 'x'), sessionRules(), sessionRules());
    expect(await log.appendOne(log.command(session, 1, 'x'))).toEqual(result('1: x'));
  });

  it('upgrades identically on a member restored from a version 1 snapshot', async () => {
    const [one, other] = [new Log('long ago'), new Log('long ago')];
    for (const id of ['a', 'b', 'c']) await one.open(id);
    await other.machine.restore(splitChunks(await one.snapshot(), 9));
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

  it('applies the `firstCommand()` of the wrapped state machine', async () => {
    const ledger = Object.assign(new Ledger(), { firstCommand: () => bytes('begin') });
    const machine = withSessions(ledger);
    expect(await machine.apply([{ index: 3, data: machine.firstCommand() }])).toEqual([result('1: begin')]);
    expect(ledger.batches).toEqual([[[3, 'begin']]]);
  });

  it('accepts an empty first command from the wrapped state machine', async () => {
    const ledger = Object.assign(new Ledger(), { firstCommand: () => new Uint8Array(0) });
    const machine = withSessions(ledger);
    await machine.apply([{ index: 1, data: machine.firstCommand() }]);
    expect(ledger.lines).toEqual(['']);
  });
});

describe('a rules command for an unknown version', () => {
  it.each([
    ['with no payload', rulesCommand(3)],
    ['with an unknown payload', rulesCommand(3, 9, 9, 9)],
  ])('fails the member instead of letting it diverge: %s', async (_, command) => {
    const log = new Log();
    await expect(log.appendOne(command)).rejects.toMatchObject({ code: 'unknown-rules' });
  });

  it('is rejected by `checkCommand`, so that a client cannot crash the members', () => {
    const { machine } = new Log();
    expect(() => machine.checkCommand?.(rulesCommand(3))).toThrow(expect.objectContaining({ code: 'unknown-rules' }));
    machine.checkCommand?.(sessionRules());
  });

  it.each([
    ['a skipped version', rulesCommand(4)],
    ['version 0', rulesCommand(0, 0)],
    ['trailing bytes', rulesCommand(2, 0, 1)],
    ['two inner commands', rulesCommand(2, 2, 1)],
    ['no version', rulesCommand()],
    ['only the first byte of the prefix', Uint8Array.of(0xfe, 3)],
  ])('is refused as malformed, without failing the member, if it has %s', async (_, command) => {
    expect(await new Log().appendOne(command)).toEqual(refused('malformed'));
  });
});

it('the rules version is never downgraded', async () => {
  const log = new Log();
  expect(await log.appendOne(rulesCommand(1, 0))).toEqual({ type: 'done' });
  expect(log.machine.status().rules).toBe(2);
});

it("the wrapped state machine's `checkCommand` receives only its own commands", () => {
  const checked: string[] = [];
  const checkCommand = (command: Uint8Array): void => void checked.push(new TextDecoder().decode(command));
  const machine = withSessions(Object.assign(new Ledger(), { checkCommand }));
  for (const command of [plainCommand(bytes('x')), sessionRules(), bytes('y')]) machine.checkCommand?.(command);
  expect(checked).toEqual(['x']);
});

it('`checkCommand` checks the command of an unknown session, and lets a truncated command pass', () => {
  const checked: Uint8Array[] = [];
  const machine = withSessions(
    Object.assign(new Ledger(), { checkCommand: (data: Uint8Array) => void checked.push(data) }),
  );
  const command = encodeSessionCommand(new Log().command(7, 1, 'x'));
  for (const data of [command, command.subarray(0, 6)]) machine.checkCommand?.(data);
  expect(checked).toEqual([bytes('x')]);
});

it('a snapshot has format version 2 under the new rules, and 1 under the old rules', async () => {
  const [magic, version] = [await collect(new Log().machine.snapshot()), 4];
  expect(magic[version]).toBe(2);
  expect((await collect(new Log('long ago').machine.snapshot()))[version]).toBe(1);
});
