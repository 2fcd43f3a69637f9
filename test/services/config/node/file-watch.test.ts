import fs, {
  existsSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { openConfig, type Config } from '../../../../src/entries/config.ts';
import { file } from '../../../../src/entries/config/node.ts';
import { FileWatcher } from '../../../../src/services/config/node/file.ts';

const schema = z.object({ port: z.number().default(0) });
type Shop = z.infer<typeof schema>;

let folder: string;
let config: Config<Shop> | null = null;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-watch-'));
});

afterEach(async () => {
  await config?.close();
  rmSync(folder, { recursive: true, force: true });
});

const at = (...names: readonly string[]): string => join(folder, ...names);
const write = (path: string, port: number): void => writeFileSync(path, JSON.stringify({ port }));

/** Opens a config that watches `path`. Returns a function that waits until the config has a given port. */
async function watchConfig(path: string): Promise<(port: number) => Promise<void>> {
  const opened = await openConfig({ schema, sources: [file(path, { optional: true })], settleMs: 5 });
  config = opened;
  return (port) =>
    new Promise((resolve) => {
      const check = (): void => {
        if (opened.value.port === port) resolve();
      };
      opened.subscribe(check);
      check();
    });
}

describe('watching a config file', () => {
  it('detects that the file is rewritten, deleted and recreated', async () => {
    write(at('a.json'), 1);
    const until = await watchConfig(at('a.json'));
    write(at('a.json'), 2);
    await until(2);
    unlinkSync(at('a.json'));
    await until(0);
    write(at('a.json'), 3);
    await until(3);
  });

  it('detects repeated atomic saves, which rename a temporary file over the file', async () => {
    write(at('a.json'), 1);
    const until = await watchConfig(at('a.json'));
    for (const port of [2, 3]) {
      write(at('a.json~'), port);
      renameSync(at('a.json~'), at('a.json'));
      await until(port);
    }
  });

  it('detects a Kubernetes-style swap of the `..data` symlink', async () => {
    const publish = (version: string, port: number): void => {
      mkdirSync(at(version));
      write(at(version, 'a.json'), port);
      symlinkSync(version, at('..new'));
      renameSync(at('..new'), at('..data'));
    };
    publish('..1', 1);
    symlinkSync(join('..data', 'a.json'), at('a.json'));
    const until = await watchConfig(at('a.json'));
    publish('..2', 2);
    await until(2);
    rmSync(at('..1'), { recursive: true });
    publish('..3', 3);
    await until(3);
  });

  it('detects that a deployment swaps a symlinked ancestor directory', async () => {
    for (const port of [1, 2]) {
      mkdirSync(at(`release-${port}`, 'etc'), { recursive: true });
      write(at(`release-${port}`, 'etc', 'a.json'), port);
    }
    symlinkSync('release-1', at('current'));
    const until = await watchConfig(at('current', 'etc', 'a.json'));
    symlinkSync('release-2', at('next'));
    renameSync(at('next'), at('current'));
    await until(2);
    write(at('release-2', 'etc', 'a.json'), 3);
    await until(3);
  });

  it('detects that the parent directory is replaced by a rename', async () => {
    for (const port of [1, 2]) {
      mkdirSync(at(`etc-${port}`));
      write(at(`etc-${port}`, 'a.json'), port);
    }
    renameSync(at('etc-1'), at('etc'));
    const until = await watchConfig(at('etc', 'a.json'));
    renameSync(at('etc'), at('old'));
    renameSync(at('etc-2'), at('etc'));
    await until(2);
    write(at('etc', 'a.json'), 3);
    await until(3);
  });

  it('detects that the parent directory is deleted and immediately recreated', async () => {
    const until = await watchConfig(at('etc', 'a.json'));
    for (const port of [1, 2, 3, 4, 5]) {
      rmSync(at('etc'), { recursive: true, force: true });
      mkdirSync(at('etc'));
      write(at('etc', 'a.json'), port);
      await until(port);
    }
  });

  it('detects a parent directory that is created later and then replaced', async () => {
    const until = await watchConfig(at('x', 'y', 'a.json'));
    for (const port of [1, 2]) {
      mkdirSync(at('x', 'y'), { recursive: true });
      write(at('x', 'y', 'a.json'), port);
      await until(port);
      renameSync(at('x', 'y'), at(`old-${port}`));
      await until(0);
    }
    expect(existsSync(at('old-2'))).toBe(true);
  });
});

describe('a config file watcher', () => {
  it('emits no changes after it is closed', async () => {
    const notified: string[] = [];
    const watches: FileWatcher[] = [];
    const secondNotified = new Promise<void>((resolve) => {
      for (const name of ['first', 'second']) {
        const changed = (): void => {
          notified.push(name);
          if (name === 'second') resolve();
        };
        watches.push(new FileWatcher(at('a.json'), { changed, failed: () => {} }));
      }
    });
    for (const watch of watches) await watch.refresh();
    watches[0]!.close();
    write(at('a.json'), 1);
    await secondNotified;
    watches[1]!.close();
    expect(notified).not.toContain('first');
  });

  it('does not keep the process alive', async () => {
    write(at('a.json'), 1);
    await watchConfig(at('a.json'));
    expect(process.getActiveResourcesInfo()).not.toContain('FSEventWrap');
  });

  it('ignores changes to other files in the directory', async () => {
    write(at('a.json'), 1);
    const until = await watchConfig(at('a.json'));
    const first = config!.value;
    for (let i = 0; i < 100; i++) write(at('b.json'), i);
    write(at('a.json'), 2);
    await until(2);
    expect(config!.status().version).toBe(2);
    expect(first).toEqual({ port: 1 });
  });
});

it.each(['before', 'after'])(
  'a folder is watched if it appears just %s the watcher of its parent opens',
  async (when) => {
    const { watch } = fs;
    const spy = vi.spyOn(fs, 'watch').mockImplementationOnce((...args) => {
      if (when === 'before') mkdirSync(at('settings'));
      const parentWatcher = watch(...args);
      if (when === 'after') mkdirSync(at('settings'));
      return parentWatcher;
    });
    syncBuiltinESMExports();
    const watcher = new FileWatcher(at('settings', 'a.json'), { changed() {}, failed() {} });
    onTestFinished(() => (watcher.close(), spy.mockRestore(), syncBuiltinESMExports()));
    await watcher.refresh();
    expect(spy.mock.lastCall?.[0]).toBe(join(realpathSync(folder), 'settings'));
  },
);
