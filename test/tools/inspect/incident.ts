import { onTestFinished } from 'vitest';
import { openApp } from 'quorate/app';
import { inspect, type InspectOptions } from 'quorate/inspect';
import { drive } from '../../services/jobs/drive.ts';
import { FlushingClock } from '../queues.ts';
import { ask, bearer, TOKEN } from './ask.ts';

/** An app in virtual time with its status page. */
export async function openIncident(options: InspectOptions = { token: TOKEN }) {
  const clock = new FlushingClock(0, 1_800_000_000_000);
  const app = await openApp('memory:', { clock, onError() {}, log() {} });
  const inspection = inspect(app, { clock, ...options });
  onTestFinished(async () => {
    await inspection.close();
    await drive(clock, app.close(), 60_000);
  });
  const get = (path: string) => ask(inspection, path, { headers: bearer });
  const view = async (path: string) => (await get(`/views/${path}`)).json;
  /** Follows `next` to the end of a list, and returns the ids on each page. */
  const pages = async (path: string, field: string, after = ''): Promise<string[][]> => {
    const page = await view(after === '' ? path : `${path}&after=${encodeURIComponent(after)}`);
    const ids = page[field].map(({ id }: { id: string }) => id);
    return [ids, ...(page.next === null ? [] : await pages(path, field, page.next))];
  };
  const runSeconds = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) await clock.run(1000);
  };
  return { app, clock, inspection, get, view, pages, runSeconds };
}
