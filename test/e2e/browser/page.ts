import { report } from './report.ts';
import type { WebSocketSettings } from './websocket/settings.ts';

/*
 * The same bundle runs in a page and in a worker. Both return the report as a JSON string, because values such as byte
 * arrays cannot be passed to the program that drives the browser.
 */
const reportAsJson = async (settings: WebSocketSettings): Promise<string> => JSON.stringify(await report(settings));

if (typeof document === 'undefined') {
  addEventListener('message', ({ data }) => {
    reportAsJson(data as WebSocketSettings).then(postMessage, (error: unknown) => postMessage(String(error)));
  });
} else {
  Object.assign(globalThis, { report: reportAsJson });
}
