import { readdirSync } from 'node:fs';
import type { Tables } from './table.ts';

/** Loads all tables, or only the tables selected with `HOUSE=raft,paxos`. */
export async function loadTables(): Promise<Tables> {
  const names = readdirSync(new URL('tables/', import.meta.url)).map((file) => file.replace(/\.ts$/, ''));
  const wanted = process.env['HOUSE']?.split(',') ?? names;
  const modules = await Promise.all(
    wanted.map((name) => import(`./tables/${name}.ts`) as Promise<{ default: Tables }>),
  );
  return Object.assign({}, ...modules.map((module) => module.default)) as Tables;
}
