import type { Seat } from '../booking.ts';

const ROWS = [...'ABCDEFGH'];
const SEATS_PER_ROW = 14;

/** What the user can do. */
export interface Actions {
  hold(seat: string): void;
  buy(seats: readonly string[]): void;
}

const buttons = new Map<string, HTMLButtonElement>();
const part = (id: string): HTMLElement => document.getElementById(id)!;
const buyButton = part('buy') as HTMLButtonElement;
let ownHolds: readonly string[] = [];

/** Draws the seats. They are disabled until {@link showSeats} is called. */
export function drawHall(user: string, actions: Actions): void {
  part('user').textContent = user;
  for (const letter of ROWS) {
    const row = Object.assign(document.createElement('div'), { className: 'row' });
    row.append(Object.assign(document.createElement('span'), { textContent: letter }));
    for (let number = 1; number <= SEATS_PER_ROW; number++) {
      const seat = `${letter}${number}`;
      const button = Object.assign(document.createElement('button'), { id: seat, className: 'seat', disabled: true });
      button.textContent = String(number);
      button.addEventListener('click', () => actions.hold(seat));
      buttons.set(seat, button);
      row.append(button);
    }
    part('rows').append(row);
  }
  buyButton.addEventListener('click', () => actions.buy(ownHolds));
}

export function showSeats(taken: Readonly<Record<string, Seat>>, user: string): void {
  for (const [name, button] of buttons) {
    const seat = taken[name];
    const state = seat === undefined ? 'free' : seat.isSold ? 'sold' : 'held';
    button.dataset['state'] = state;
    button.classList.toggle('own', seat?.user === user);
    button.disabled = seat !== undefined;
    button.title = button.ariaLabel = `${name}: ${state}${seat === undefined ? '' : `, ${seat.user}`}`;
  }
  const names = [...buttons.keys()];
  part('free').textContent = `${names.filter((name) => !taken[name]).length} of ${names.length} seats free`;
  ownHolds = names.filter((name) => taken[name]?.user === user && !taken[name].isSold);
  buyButton.disabled = ownHolds.length === 0;
  buyButton.textContent = `Buy ${ownHolds.join(', ')}`;
}

export function showOwn(seats: readonly string[]): void {
  part('own').textContent = seats.join(', ') || 'None yet';
}

export function showMessage(text: string, kind: 'note' | 'error' = 'note'): void {
  Object.assign(part('message'), { textContent: text, className: kind });
}
