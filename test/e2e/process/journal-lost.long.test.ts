import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { freePorts } from './free-ports.ts';
import { journalPrograms, type Server } from './journal-servers.ts';

const programs = journalPrograms();

const IDS = ['a', 'b', 'c'];

it('a server whose journal was deleted fails with `journal-lost`, and the others continue', async () => {
  const root = await temporaryDirectory();
  const ports = await freePorts(3);
  const members = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
  const start = (id: string): Server =>
    programs.start({ id, cluster: 'test', directory: join(root, id), port: ports[IDS.indexOf(id)]!, members });
  const servers = new Map(IDS.map((id) => [id, start(id)]));
  const leader = await servers.get('a')!.leader();
  await servers.get(leader)!.leader();
  expect(await servers.get(leader)!.ask('one')).toEqual({ stored: 1 });

  const gone = IDS.find((id) => id !== leader)!;
  await servers.get(gone)!.kill();
  await rm(join(root, gone), { recursive: true });
  const back = start(gone);
  const { failed, message } = await back.line((line) => 'failed' in line);
  expect(failed).toBe('journal-lost');
  expect(message).toMatch(/Put the old journal back/);
  expect(back.lines.every(({ admitted = false }) => admitted === false)).toBe(true);
  expect(await servers.get(leader)!.ask('two')).toEqual({ stored: 2 });
});
