import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { inspect } from '../../../src/entries/inspect.ts';
import { type ProgramOptions } from '../../../src/entries/supervisor.ts';
import { Agents, countProcesses, nextEvent, outputOf, shell, statusOf, WRITER_PROCESSES } from './agents.ts';

const agents = new Agents();
const SLEEP = 'exec sleep 1000';

describe('an agent', () => {
  it('keeps only the last `keepRuns` run folders', async () => {
    const directory = agents.folder();
    const agent = await agents.open({
      directory,
      keepRuns: 2,
      waits: { atOnce: 9 },
      programs: { a: { command: shell('exit 1') } },
    });
    await nextEvent(agent, 'program-exited');
    await nextEvent(agent, 'program-exited');
    await nextEvent(agent, 'program-exited');
    expect(readdirSync(join(directory, 'programs/a')).length).toBeLessThanOrEqual(2);
  });

  it('rotates the output at `outputBytes` while the program keeps writing', async () => {
    const script = 'while :; do echo 0123456789; sleep 0.01; done';
    const agent = await agents.open({ outputBytes: 100, programs: { a: { command: shell(script) } } });
    await agent.ready();
    const { run } = statusOf(agent, 'a');
    await expect.poll(() => readdirSync(run!)).toContain('output.old');
    expect(outputOf(run!).length).toBeLessThan(1000);
    const before = outputOf(run!);
    await expect.poll(() => outputOf(run!)).not.toBe(before);
  });

  it('loses no lines when rotating the output of a program that writes continuously', async () => {
    const cwd = agents.folder();
    // The program writes until its output has been rotated once, and a little longer.
    const script = `const fs = require('fs'); let i = 0; const write = () => fs.writeSync(1, i++ + '\\n');
      const old = process.env.QUORATE_RUN + '/output.old';
      while (!fs.existsSync(old)) write();
      for (let more = 0; more < 20000; more++) write();
      fs.writeFileSync('count.new', String(i)); fs.renameSync('count.new', 'count'); setInterval(() => {}, 1000);`;
    const programs = { a: { command: [process.execPath, '-e', script], cwd } };
    const agent = await agents.open({ outputBytes: 1_000_000, programs });
    await expect.poll(() => existsSync(join(cwd, 'count'))).toBe(true);
    const { run } = statusOf(agent, 'a');
    const lines = (readFileSync(join(run!, 'output.old'), 'utf8') + outputOf(run!)).trimEnd().split('\n');
    expect(lines.findIndex((line, i) => line !== String(i))).toBe(-1);
    expect(String(lines.length)).toBe(readFileSync(join(cwd, 'count'), 'utf8'));
  });

  it('treats a program as ready only while its ready URL returns 2xx', async () => {
    let status = 503;
    const server = createServer((_, response) => response.writeHead(status).end()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const ready = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const agent = await agents.open({ programs: { a: { command: shell(SLEEP), ready } } });
    await once(server, 'request');
    expect(statusOf(agent, 'a').state).toBe('starting');
    status = 204;
    await agent.ready();
    status = 500;
    await expect.poll(() => statusOf(agent, 'a').state).toBe('starting');
    server.close();
  });

  it('reports why a ready URL check fails', async () => {
    const server = createServer((_, response) => response.writeHead(302, { location: '/login' }).end());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const at = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const program = (ready: string): ProgramOptions => ({ command: shell(SLEEP), ready });
    const agent = await agents.open({ programs: { a: program(`http://${at}/`), b: program(`http://me:word@${at}/`) } });
    const says = (name: string) => expect.poll(() => statusOf(agent, name).says);
    await says('a').toBe('its ready URL answers with 302, not with 200 to 299');
    await says('b').toBe('its ready URL must not have a user or a password');
    server.close().closeAllConnections();
    await says('a').toBe('its ready URL does not answer: ECONNREFUSED');
  });

  it("does not mistake a program's exit code 125 for a start failure", async () => {
    const agent = await agents.open({ programs: { a: { command: shell('exit 125') } } });
    expect((await nextEvent(agent, 'program-exited')).message).toBe('a ended with code 125');
  });

  it.each(['env', 'with=sign'])(
    'passes environment variables with unusual names to a program named %s',
    async (name) => {
      const program = join(agents.folder(), name);
      writeFileSync(program, '#!/usr/bin/env -S cat /proc/self/environ\n', { mode: 0o700 });
      const env = { 'db.url': `a b'"$X\\`, '-log-level': '', "it's\\": '#', boot: 'fast', stat: 'on' };
      const directory = agents.folder();
      const agent = await agents.open({
        directory,
        programs: { a: { command: [program], env, restart: 'temporary' } },
      });
      await nextEvent(agent, 'program-exited');
      const [run] = readdirSync(join(directory, 'programs/a'));
      const found = outputOf(join(directory, 'programs/a', run!)).split('\0');
      expect(Object.entries(env).filter(([name, value]) => !found.includes(`${name}=${value}`))).toEqual([]);
    },
  );

  it('restarts an adopted program whose options changed, even if later programs depend on it', async () => {
    const options = { directory: agents.folder(), strategy: 'rest' } as const;
    const command = shell(SLEEP);
    const first = await agents.open({ ...options, programs: { a: { command }, b: { command } } });
    await first.ready();
    await first.leave();
    const second = await agents.open({ ...options, programs: { a: { command, env: { X: '1' } }, b: { command } } });
    await expect.poll(() => statusOf(second, 'a').run).toMatch(/\/a\/2-/);
  });

  it("stops a shell's child processes along with the shell", async () => {
    const agent = await agents.open({ programs: { a: { command: shell('sleep 1000 & sleep 1000') } } });
    await agent.ready();
    const { run } = statusOf(agent, 'a');
    await expect.poll(() => countProcesses(run!)).toBe(3 + WRITER_PROCESSES);
    await agent.close();
    expect(countProcesses(run!)).toBe(0);
  });

  it('sends SIGKILL to a program that does not exit within `stopMs`', async () => {
    const script = `trap '' TERM; echo ready; while :; do sleep 0.05; done`;
    const agent = await agents.open({ programs: { a: { command: shell(script), stopMs: 100 } } });
    await agent.ready();
    const { run } = statusOf(agent, 'a');
    await expect.poll(() => outputOf(run!)).toBe('ready\n');
    const exited = nextEvent(agent, 'program-exited');
    agent.restart('a');
    expect((await exited).message).toBe('a was ended by SIGKILL');
  });

  it('lets programs keep writing output after the agent has exited', async () => {
    const directory = agents.folder();
    const programs = { a: { command: shell('while :; do echo 0123456789; sleep 0.01; done') } };
    const first = await agents.open({ directory, programs });
    await first.ready();
    const { run, pid } = statusOf(first, 'a');
    await first.leave();
    const before = outputOf(run!).length;
    await expect.poll(() => outputOf(run!).length).toBeGreaterThan(before);
    const second = await agents.open({ directory, programs });
    await second.ready();
    expect(statusOf(second, 'a').pid).toBe(pid);
  });

  it('can be inspected and controlled through quorate/inspect', async () => {
    const agent = await agents.open({ programs: { a: { command: shell(SLEEP) } } });
    await agent.ready();
    await using inspection = inspect({ agent }, { token: 'token-of-this-test' });
    const ask = async (path: string, body?: object): Promise<unknown> => {
      const headers = {
        host: 'localhost',
        authorization: 'Bearer token-of-this-test',
        'content-type': 'application/json',
      };
      const post = body && { method: 'POST', body: JSON.stringify(body) };
      return (await inspection(new Request(`http://localhost/${path}`, { headers, ...post }))).json();
    };
    expect(JSON.stringify(await ask('status/agent'))).toContain('"state":"ready"');
    const started = nextEvent(agent, 'program-started');
    await ask('commands/agent/restart', { program: 'a' });
    await started;
  });

  it('does not rerun a job that exited while no agent was running', async () => {
    const directory = agents.folder();
    const folder = agents.folder();
    const script = `until [ -e ${folder}/go ]; do sleep 0.01; done`;
    const programs = { job: { command: shell(script), restart: 'temporary' } } as const;
    const first = await agents.open({ directory, programs });
    await first.ready();
    const { run } = statusOf(first, 'job');
    await first.leave();
    writeFileSync(join(folder, 'go'), '');
    await expect.poll(() => existsSync(join(run!, 'ended'))).toBe(true);
    rmSync(join(run!, 'ended')); // as if the first agent had been killed
    const second = await agents.open({ directory, programs });
    expect(statusOf(second, 'job')).toMatchObject({ state: 'exited', lastEnd: { code: null, signal: null } });
  });

  it('still restarts a program after its state folder is deleted', async () => {
    const directory = agents.folder();
    const agent = await agents.open({ directory, programs: { a: { command: shell(SLEEP) } } });
    await agent.ready();
    rmSync(join(directory, 'programs/a'), { recursive: true });
    process.kill(statusOf(agent, 'a').pid!, 'SIGKILL');
    await nextEvent(agent, 'program-started');
    await agent.ready();
  });

  it('`ready()` rejects with `program-failed` when a program exceeds its restart limit', async () => {
    const giveUp = { restarts: 0, withinMs: 1000 };
    const agent = await agents.open({ giveUp, programs: { a: { command: shell('exit 1'), ready: 'message' } } });
    await expect(agent.ready()).rejects.toMatchObject({ code: 'program-failed' });
  });

  it('restarts adopted programs whose options changed, and stops unlisted programs', async () => {
    const directory = agents.folder();
    const command = shell(SLEEP);
    const first = await agents.open({ directory, programs: { a: { command }, b: { command }, c: { command } } });
    await first.ready();
    const [a, b, c] = ['a', 'b', 'c'].map((name) => statusOf(first, name));
    await first.leave();
    const second = await agents.open({ directory, programs: { a: { command }, b: { command, env: { X: '1' } } } });
    await nextEvent(second, 'program-started', 'b');
    await expect.poll(() => countProcesses(c!.run!)).toBe(0);
    expect(statusOf(second, 'a').pid).toBe(a!.pid);
    expect(countProcesses(b!.run!)).toBe(0);
  });
});
