/**
 * Runs the shop. Try `curl --json 10 127.0.0.1:8080/shop/restock`, and `curl --json '{"user":"ann"}' 127.0.0.1:8080/shop/order`.
 * To keep its data, set `QUORATE_URL=quorate://a=127.0.0.1:4100 ID=a`, or the URL of an SQL database.
 * `INSPECT=4180` serves its page and metrics on that port.
 */
import { createServer } from 'node:http';
import { openApp } from 'quorate/app';
import { fetchListener, GracefulServer } from 'quorate/http/node';
import { openInspection } from 'quorate/inspect/node';
import { rpcServer } from 'quorate/rpc';
import { httpHandler } from 'quorate/rpc/http';
import { shopState, startShop } from './shop.ts';

const { QUORATE_URL: url = 'memory:', ID: id, DATA: directory = `./data-${id}`, PORT = 8080, JOIN } = process.env;
const state = /^(memory|quorate):/.test(url) ? shopState : undefined;
const app = await openApp(url, { id, directory, join: JOIN === '1', state, exitOnFailure: true });
const shop = await startShop(app, { charge: async () => true, mail: async (order) => console.log('mailed', order) });
const web = createServer(fetchListener(httpHandler(rpcServer({ services: [shop] }))));
web.listen(Number(PORT), '127.0.0.1', () => console.log(`the shop is at http://127.0.0.1:${PORT}`));
new GracefulServer(web, { stopOnSignals: true });
if (process.env['INSPECT']) await openInspection(app, { port: Number(process.env['INSPECT']) });
