/**
 * Takes `seats.png`: the page of `examples/seats` on three members, while several users book. Needs Debian's package `chromium`.
 * Run: node docs/pictures/draw-seats.ts
 */
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { connect } from 'quorate/state/node';
import { booking } from '../../examples/seats/booking.ts';
import { Cluster } from '../../examples/seats/cluster.ts';
import { openSite } from '../../examples/seats/site.ts';

const SOLD = 'A5 A6 A7 A8 A9 B4 B5 B8 B9 B10 B11 C1 C2 C6 C7 C8 D4 D5 D12 D13 E10 E11 F5 F6 G13 G14 H7 H8'.split(' ');
const HELD = 'C10 C11 E2 E3 F9 G6 G7'.split(' ');

await using cluster = await Cluster.open();
await using site = await openSite(cluster.webSockets);
await cluster.startAll(site.origin);
await using client = await connect({ members: cluster.members, state: booking });

const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
await using browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });
const page = await browser.newPage({ viewport: { width: 980, height: 610 } });
await page.goto(`${site.origin}/?user=Ann`);
for (const seat of [...SOLD, ...HELD]) await client.state.hold(seat, 'Bob', 600_000);
for (const seat of SOLD) await client.state.buy(seat, 'Bob');
for (const seat of ['D7', 'D8']) await page.click(`#${seat}`);
await page.getByText('Buy D7, D8').click();
await page.getByText('You bought').waitFor();
for (const seat of ['E7', 'E8']) await page.click(`#${seat}`);
for (const text of ['Buy E7, E8', 'D7, D8, E7, E8', 'You hold E8']) await page.getByText(text).waitFor();
await page.screenshot({ path: fileURLToPath(new URL('seats.png', import.meta.url)) });
