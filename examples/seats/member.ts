import { openMember } from 'quorate/state/node';
import { openWebSocketTransport } from 'quorate/transport/websocket/node';
import { booking2 } from './booking-2.ts';
import { booking } from './booking.ts';

const { ID: id = 'a', MEMBERS = '{}', DIRECTORY: directory = id, PORT, ORIGIN, RELEASE } = process.env;
const members = JSON.parse(MEMBERS) as Record<string, string>;
const state = RELEASE === '2' ? booking2 : booking;
export const member = await openMember({ id, members, directory, state, stopOnSignals: true });
const listen = { host: '127.0.0.1', port: Number(PORT) }; // for pages
member.serve(await openWebSocketTransport({ id, cluster: 'seats', listen, origins: ORIGIN ? [ORIGIN] : [] }));
await member.ready();
