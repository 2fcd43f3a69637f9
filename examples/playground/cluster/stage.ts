import type { NodeId } from 'quorate/core';
import type { RaftMessage } from 'quorate/raft/core';
import { set, svg, write } from '../dom.ts';
import { linkOf, type Cluster, type InFlightMessage } from './cluster.ts';
import { viewOf, stateLabel, type ServerView } from './look.ts';
import { valueOf } from './server.ts';
import { termColor } from './terms.ts';

const HEIGHT = 470;
const RADIUS = 172;
/** Below this width in pixels, the diagram uses a narrower layout to keep text legible. */
const NARROW_WIDTH = 480;
const BODY_RADIUS = 34;
const RING_RADIUS = 41;
/** A message's sideways offset from its link, so that requests and replies do not overlap. */
const LANE_OFFSET = 7;

interface Point {
  readonly x: number;
  readonly y: number;
}

/** Click handlers for the diagram. */
export interface StageActions {
  server(id: NodeId): void;
  link(a: NodeId, b: NodeId): void;
}

/** An SVG diagram of the servers, their links and the messages in flight. */
export class Stage {
  readonly element = svg('svg', { class: 'stage', 'aria-hidden': 'true' });
  readonly #links = svg('g');
  readonly #flights = svg('g');
  readonly #servers = svg('g');
  readonly #drawnServers = new Map<NodeId, ServerShape>();
  readonly #drawnLinks = new Map<string, SVGGElement>();
  readonly #drawnFlights: MessageShape[] = [];
  readonly #actions: StageActions;
  #layoutKey = '';
  #narrow = false;

  constructor(actions: StageActions) {
    this.#actions = actions;
    this.element.append(svg('defs', {}, arrowHead()), this.#links, this.#flights, this.#servers);
  }

  /** @param reducedMotion - whether to draw messages as static arrows */
  draw(cluster: Cluster, reducedMotion: boolean): void {
    const members = cluster.members();
    this.#narrow = this.element.clientWidth < NARROW_WIDTH;
    if (this.#layoutKey !== `${members.join()} ${this.#narrow}`) this.#arrange(members);
    for (const [id, drawn] of this.#drawnServers) drawn.draw(viewOf(cluster, id), this.#narrow);
    for (const [link, line] of this.#drawnLinks) set(line, 'class', cluster.cut.has(link) ? 'link cut' : 'link');
    this.#drawFlights(cluster, reducedMotion);
  }

  #arrange(members: readonly NodeId[]): void {
    this.#layoutKey = `${members.join()} ${this.#narrow}`;
    const width = this.#narrow ? 430 : 640;
    set(this.element, 'viewBox', `0 0 ${width} ${HEIGHT}`);
    const positions = new Map(members.map((id, i) => [id, positionOf(i, members.length, width)]));
    this.#drawnServers.clear();
    this.#drawnLinks.clear();
    for (const [id, position] of positions) {
      this.#drawnServers.set(id, new ServerShape(id, position, () => this.#actions.server(id)));
      for (const [other, end] of positions) {
        if (id < other)
          this.#drawnLinks.set(
            linkOf(id, other),
            drawLink(position, end, () => this.#actions.link(id, other)),
          );
      }
    }
    this.#servers.replaceChildren(...[...this.#drawnServers.values()].map(({ element }) => element));
    this.#links.replaceChildren(...this.#drawnLinks.values());
  }

  #drawFlights(cluster: Cluster, reducedMotion: boolean): void {
    let drawn = 0;
    for (const flight of cluster.flights()) {
      const from = this.#drawnServers.get(flight.from)?.place;
      const to = this.#drawnServers.get(flight.to)?.place;
      if (from === undefined || to === undefined) continue;
      const cut = cluster.cut.has(linkOf(flight.from, flight.to));
      this.#flight(drawn++).draw(flight, from, to, cluster.now, cut, reducedMotion);
    }
    for (const rest of this.#drawnFlights.slice(drawn)) set(rest.element, 'class', 'flight none');
  }

  #flight(index: number): MessageShape {
    const existing = this.#drawnFlights[index];
    if (existing !== undefined) return existing;
    const shape = new MessageShape();
    this.#drawnFlights.push(shape);
    this.#flights.append(shape.element);
    return shape;
  }
}

/** The arrowhead for static messages. */
function arrowHead(): SVGMarkerElement {
  const size = { viewBox: '0 0 8 8', refX: 7, refY: 4, markerWidth: 8, markerHeight: 8, orient: 'auto' };
  return svg('marker', { id: 'arrow-head', ...size }, svg('path', { d: 'M0 0.5 L8 4 L0 7.5 z' }));
}

function positionOf(index: number, count: number, width: number): Point {
  const center = { x: width / 2, y: HEIGHT / 2 - 8 };
  if (count === 1) return center;
  const angle = (2 * Math.PI * index) / count - Math.PI / 2 + (count === 2 ? Math.PI / 2 : 0);
  return { x: center.x + 0.36 * width * Math.cos(angle), y: center.y + RADIUS * Math.sin(angle) };
}

function drawLink(a: Point, b: Point, onclick: () => void): SVGGElement {
  const ends = { x1: a.x, y1: a.y, x2: b.x, y2: b.y };
  return svg('g', { onclick }, svg('line', { ...ends, class: 'reach' }), svg('line', { ...ends, class: 'wire' }));
}

class ServerShape {
  readonly place: Point;
  readonly element;
  readonly #timeoutRing = svg('circle', {
    r: RING_RADIUS,
    class: 'patience',
    pathLength: 100,
    transform: 'rotate(-90)',
  });
  readonly #body = svg('circle', { r: BODY_RADIUS, class: 'body' });
  readonly #value = svg('text', { y: 15, class: 'value' });
  readonly #state = svg('text', { y: RING_RADIUS + 19, class: 'state' });

  constructor(id: NodeId, place: Point, onclick: () => void) {
    this.place = place;
    this.element = svg(
      'g',
      { transform: `translate(${place.x} ${place.y})`, onclick },
      svg('circle', { r: RING_RADIUS, class: 'track' }),
      this.#timeoutRing,
      this.#body,
      svg('text', { y: -5, class: 'id' }, id),
      this.#value,
      this.#state,
    );
  }

  draw(view: ServerView, narrow: boolean): void {
    const { condition, role, term, value, patience } = view;
    set(this.element, 'class', `server ${condition} ${role}`);
    set(this.element, 'style', `--term: ${termColor(term)}`);
    set(this.#timeoutRing, 'stroke-dasharray', `${patience === null ? 0 : (100 * patience).toFixed(1)} 100`);
    write(this.#value, value === null ? '' : `x = ${value}`);
    write(this.#state, `${stateLabel(view)}${condition === 'up' && !narrow ? `, term ${term}` : ''}`);
  }
}

class MessageShape {
  readonly #arrow = svg('path', { class: 'arrow' });
  readonly #dot = svg('circle', { r: 6 });
  readonly #box = svg('rect', { x: -11, y: -9, width: 22, height: 18, rx: 4 });
  readonly #text = svg('text', { y: 4 });
  readonly #mark = svg('g', {}, this.#dot, this.#box, this.#text);
  readonly element = svg('g', {}, this.#arrow, this.#mark);

  draw(
    { at, arrivesAt, message }: InFlightMessage,
    from: Point,
    to: Point,
    now: number,
    cut: boolean,
    reducedMotion: boolean,
  ): void {
    const lost = cut || arrivesAt === null;
    const progress = reducedMotion ? 0.5 : arrivesAt === null ? (now - at) / 30 : (now - at) / (arrivesAt - at);
    const length = Math.hypot(to.x - from.x, to.y - from.y);
    const [ux, uy] = [(to.x - from.x) / length, (to.y - from.y) / length];
    const pointAt = (distance: number): string =>
      `${(from.x + ux * distance - uy * LANE_OFFSET).toFixed(1)} ${(from.y + uy * distance + ux * LANE_OFFSET).toFixed(1)}`;
    const distance = RING_RADIUS + (length - 2 * RING_RADIUS) * progress;
    const { kind, text } = appearance(message);
    set(this.element, 'class', `flight ${kind}${lost ? ' lost' : ''}`);
    set(this.element, 'style', `--term: ${termColor('term' in message ? message.term : 0)}`);
    set(this.#mark, 'transform', `translate(${pointAt(distance)})`);
    set(this.#arrow, 'd', reducedMotion ? `M${pointAt(RING_RADIUS + 4)} L${pointAt(length - RING_RADIUS - 4)}` : '');
    write(this.#text, text);
  }
}

/** Returns the CSS class and label for a message. */
function appearance(message: RaftMessage): { readonly kind: string; readonly text: string } {
  switch (message.type) {
    case 'preVote':
    case 'requestVote':
      return { kind: 'ask', text: '?' };
    case 'preVoteReply':
      return message.granted ? { kind: 'yes', text: '✓' } : { kind: 'no', text: '✕' };
    case 'requestVoteReply':
      return message.voteGranted ? { kind: 'yes', text: '✓' } : { kind: 'no', text: '✕' };
    case 'appendEntries': {
      const values = message.entries.map(valueOf).filter((value) => value !== null);
      if (message.entries.length === 0) return { kind: 'heartbeat', text: '' };
      return { kind: 'entries', text: values.length === 0 ? '·' : String(values.at(-1)) };
    }
    default:
      return { kind: 'reply', text: '' };
  }
}
