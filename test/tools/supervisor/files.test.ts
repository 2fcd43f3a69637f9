import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Mailbox, readJson } from '../../../src/tools/supervisor/agent/state-files.ts';
import { NOTIFY_VARIABLE, notifySupervisor, parseNotice } from '../../../src/tools/supervisor/notify.ts';
import { readClaim } from '../../../src/tools/supervisor/run/launch.ts';
import { limitOutput, RunFolders } from '../../../src/tools/supervisor/run/run-folders.ts';
import { Agents } from './agents.ts';

const agents = new Agents();

describe('a mailbox', () => {
  function mailboxWithRequest(): { mailbox: Mailbox; answered: () => unknown; requests: string } {
    const state = agents.folder();
    const mailbox = new Mailbox(state);
    return { mailbox, answered: mailbox.ask('a', 'deploy'), requests: join(state, 'requests') };
  }

  function die(): never {
    throw new Error('died');
  }

  it('delivers a request only once', () => {
    const { mailbox } = mailboxWithRequest();
    const handle = vi.fn(() => 'done');
    mailbox.answer(handle);
    mailbox.answer(handle);
    expect(handle.mock.calls).toEqual([['deploy']]);
  });

  it('ignores a request that is still being written', () => {
    const { mailbox, requests } = mailboxWithRequest();
    writeFileSync(join(requests, 'b.request.new'), '{"type":');
    mailbox.answer(() => 'done');
    expect(readdirSync(requests).sort()).toEqual(['a.answer', 'b.request.new']);
  });

  it('withdraws a pending request but not an answered request', () => {
    const { mailbox } = mailboxWithRequest();
    mailbox.answer(() => 'done');
    mailbox.ask('b', 'abort');
    expect([mailbox.withdraw('a'), mailbox.withdraw('b')]).toEqual([false, true]);
  });

  it('does not withdraw a request that is being handled', () => {
    const { mailbox, answered } = mailboxWithRequest();
    mailbox.answer(() => ({ withdrawn: mailbox.withdraw('a') }));
    expect(answered()).toEqual({ withdrawn: false });
  });

  it('skips a request that is withdrawn while another is being handled', () => {
    const { mailbox } = mailboxWithRequest();
    mailbox.ask('b', 'abort');
    const handle = vi.fn((request: unknown) => mailbox.withdraw(request === 'deploy' ? 'b' : 'a'));
    mailbox.answer(handle);
    expect(handle).toHaveBeenCalledOnce();
  });

  it('redelivers a request if the agent died while handling it', () => {
    const { mailbox, answered } = mailboxWithRequest();
    expect(() => mailbox.answer(die)).toThrow('died');
    mailbox.answer((request) => request);
    expect(answered()).toBe('deploy');
  });

  it('deletes a withdrawn request that a dead agent was handling', () => {
    const { mailbox, requests } = mailboxWithRequest();
    expect(() => mailbox.answer(die)).toThrow('died');
    mailbox.withdraw('a');
    expect(readdirSync(requests)).toEqual([]);
  });
});

it('`readJson` throws on an unreadable file instead of treating it as missing', () => {
  expect(() => readJson(agents.folder())).toThrow('EISDIR');
});

it('`readJson` does not echo a corrupt file in its error', () => {
  const path = join(agents.folder(), 'programs.json');
  writeFileSync(path, '{"PASSWORD":hunter2}');
  expect(() => readJson(path)).toThrow(expect.toSatisfy((error) => !inspect(error).includes('hunter2')));
});

it('rotates the output every time it exceeds the limit', () => {
  const run = agents.folder();
  for (const text of ['first', 'second']) {
    writeFileSync(join(run, 'output'), text);
    limitOutput(run, 4, (action) => action());
  }
  expect(['output', 'output.old'].map((name) => readFileSync(join(run, name), 'utf8'))).toEqual(['', 'second']);
});

it('keeps output that the program writes during rotation', () => {
  const run = agents.folder();
  writeFileSync(join(run, 'output'), 'first');
  limitOutput(run, 4, (action) => {
    appendFileSync(join(run, 'output'), 'x'.repeat(3_000_000));
    action();
  });
  expect(['output', 'output.old'].map((name) => readFileSync(join(run, name)).length)).toEqual([0, 3_000_005]);
});

it('`RunFolders` ignores unrelated folders', () => {
  const folders = new RunFolders(agents.folder());
  const run = folders.add(0, 1);
  mkdirSync(join(folders.directory, 'notes'));
  expect(folders.list()).toEqual([run]);
});

it('`readClaim` returns null until the process file has a complete line', () => {
  const run = agents.folder();
  const start = `boot 7 (sh) S ${'1 '.repeat(18)}12`;
  writeFileSync(join(run, 'process'), start);
  expect(readClaim(run)).toBeNull();
  writeFileSync(join(run, 'process'), `${start}34 0\n`);
  expect(readClaim(run)).toEqual({ boot: 'boot', pid: 7, startTicks: '1234' });
});

it('`notifySupervisor` collapses a multi-line status into one line', () => {
  const path = join(agents.folder(), 'notice');
  vi.stubEnv(NOTIFY_VARIABLE, path);
  onTestFinished(() => void vi.unstubAllEnvs());
  notifySupervisor({ ready: false, status: 'waits for\nREADY=1' });
  expect(parseNotice(readFileSync(path, 'utf8'))).toEqual({ ready: false, leader: false, status: 'waits for READY=1' });
});

it('`limitOutput` empties the output file even if copying it to `output.old` fails', () => {
  const run = agents.folder();
  writeFileSync(join(run, 'output'), 'first');
  symlinkSync(join(run, 'none/output'), join(run, 'output.old'));
  limitOutput(run, 4, (action) => action());
  expect(readFileSync(join(run, 'output'), 'utf8')).toBe('');
});

it('`RunFolders` recreates a deleted folder, and prunes all runs beyond a lowered limit', () => {
  const folders = new RunFolders(agents.folder());
  rmSync(folders.directory, { recursive: true });
  const runs = [9, 9, 9, 9, 2].map((keep) => folders.add(0, keep));
  expect(folders.list()).toEqual([runs[4], runs[3]]);
});

it('`notifySupervisor` defaults to ready, and does nothing without a supervisor', () => {
  const path = join(agents.folder(), 'notice');
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv(NOTIFY_VARIABLE, path);
  notifySupervisor({ leader: true });
  vi.stubEnv(NOTIFY_VARIABLE, undefined);
  notifySupervisor();
  expect(parseNotice(readFileSync(path, 'utf8'))).toEqual({ ready: true, leader: true, status: '' });
});
