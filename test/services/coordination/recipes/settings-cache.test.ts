import { expect, it, vi } from 'vitest';
import { Settings, type SettingsCache } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

const OLD = JSON.stringify({ version: 1, value: 'old', changedAt: 0, note: '' });

function open(cache: Partial<SettingsCache>) {
  const owners = new Owners();
  const { store, cut, mend } = owners.openCuttable();
  const options = { initial: '', cache: { load: () => OLD, save() {}, ...cache }, onError() {} };
  const writer = new Settings(owners.open(), 'shop', { initial: '' });
  return { owners, cut, mend, writer, settings: new Settings(store, 'shop', options) };
}

it('settings that were loaded from the cache are not written back to it', async () => {
  const save = vi.fn();
  const { owners, settings, cut } = open({ save });
  cut();
  expect((await settings.get()).value).toBe('old');
  await owners.run(1);
  expect(save).not.toHaveBeenCalled();
});

it('`set` saves the new settings in the cache', async () => {
  const save = vi.fn();
  const { owners, settings } = open({ save });
  await settings.set('new');
  await owners.run(1);
  expect(save).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('"new"'));
});

it('during an outage, `get` returns the latest settings even if they could not be cached', async () => {
  const { owners, settings, writer, cut } = open({ save: () => Promise.reject(new Error('the disk is full')) });
  await writer.set('new');
  await settings.get();
  await owners.run(1);
  cut();
  expect((await settings.get()).value).toBe('new');
});

it('a slow load of the cache does not replace settings that arrive meanwhile', async () => {
  let finish = (): void => {};
  const { owners, settings, writer, cut, mend } = open({
    load: () => new Promise((resolve) => (finish = () => resolve(OLD))),
  });
  await writer.set('new');
  cut();
  const slow = settings.get();
  await owners.run(1);
  mend();
  await settings.get();
  await owners.run(1);
  finish();
  expect((await slow).value).toBe('new');
});

it('during an outage, `get` returns the settings that another process saved in a shared cache', async () => {
  const { owners, settings, writer, cut } = open({ load: () => OLD.replace('old', 'shared') });
  await writer.set('own');
  await settings.get();
  await owners.run(1);
  cut();
  expect((await settings.get()).value).toBe('shared');
});
