/** A seat map. The page is a client of the members: it calls them and watches two queries, over WebSockets. */
import { openClient } from 'quorate/state';
import { openWebSocketTransport } from 'quorate/transport/websocket';
import { booking } from '../booking.ts';
import { drawHall, showMessage, showOwn, showSeats } from './view.ts';

/** The addresses of the members, by id. `site.ts` fills them in. */
declare const MEMBERS: Readonly<Record<string, string>>;

const HOLD_MS = 60_000;

const id = crypto.randomUUID();
const user = new URLSearchParams(location.search).get('user') || `Guest ${id.slice(0, 4)}`;
const transport = await openWebSocketTransport({ id, cluster: 'seats', addresses: MEMBERS });
const client = openClient({ transport, members: Object.keys(MEMBERS), state: booking, onError: showError });

function showError(error: unknown): void {
  showMessage((error as Error).message, 'error');
}

function report(call: Promise<unknown>, success: string): void {
  showMessage('Waiting for the cluster…');
  call.then(() => showMessage(success), showError);
}

async function followSeats(): Promise<void> {
  for await (const taken of client.watch('taken')) showSeats(taken, user);
}

async function followOwn(): Promise<void> {
  for await (const seats of client.watch('seatsOf', [user])) showOwn(seats);
}

drawHall(user, {
  hold: (seat) => report(client.state.hold(seat, user, HOLD_MS), `You hold ${seat} for one minute.`),
  buy: (seats) =>
    report(Promise.all(seats.map((seat) => client.state.buy(seat, user))), `You bought ${seats.join(', ')}.`),
});
addEventListener('pagehide', ({ persisted }) => void (persisted || client.close())); // frees the session
await Promise.all([followSeats(), followOwn()]).catch(showError);
