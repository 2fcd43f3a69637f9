import type { NodeId } from 'quorate/core';
import { h, write } from '../dom.ts';
import type { Cluster } from './cluster.ts';
import { Feed } from './feed.ts';
import { GuideCard } from './guide-card.ts';
import { keyList, legend } from './legend.ts';
import { formatLink, parseLink } from './link.ts';
import { Links } from './links.ts';
import { Logs } from './logs.ts';
import { Player } from './player.ts';
import { RequestBar } from './request-bar.ts';
import { Run } from './run.ts';
import { Stage } from './stage.ts';
import { opening } from './story.ts';
import { TimeBar } from './time-bar.ts';
import { ToolBar } from './tool-bar.ts';
import { tools, use } from './tools.ts';

/** The interactive Raft tab: diagram, controls, event feed and server logs. */
export class ClusterTab {
  readonly element: HTMLElement;
  readonly #player = new Player(opening.begin());
  readonly #guide = new GuideCard((step) => this.#player.show(step.begin(this.#player.run)));
  readonly #tools = new ToolBar();
  readonly #stage = new Stage({ server: (id) => this.#useTool(id), link: (a, b) => this.#toggleLink(a, b) });
  readonly #time = new TimeBar(this.#player);
  readonly #requests = new RequestBar(this.#player);
  readonly #links = new Links((a, b) => this.#toggleLink(a, b));
  readonly #logs = new Logs((id) => this.#useTool(id));
  readonly #feed = new Feed();
  readonly #liveRegion = h('p', { class: 'unseen', 'aria-live': 'polite' });
  readonly #reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

  constructor() {
    const picture = [this.#tools, this.#stage, { element: legend() }, this.#time, this.#requests];
    this.element = h(
      'div',
      { class: 'cluster' },
      this.#guide.element,
      h('section', { class: 'panel picture', 'aria-label': 'Cluster' }, ...picture.map(({ element }) => element)),
      h('section', { class: 'panel events' }, h('h2', {}, 'What happened'), this.#feed.element),
      h(
        'section',
        { class: 'panel wide' },
        h('h2', {}, 'Servers and their logs'),
        this.#logs.element,
        this.#links.element,
        keyList(),
      ),
      this.#liveRegion,
    );
  }

  /** Shows the run encoded in a URL fragment, unless it is the current run. */
  follow(fragment: string): void {
    const { run } = this.#player;
    const shared = parseLink(fragment);
    if (shared !== null && fragment !== formatLink(run, run.end)) this.#player.show(Run.upTo(shared));
  }

  /** Advances the simulation by `elapsedMs` of real time, and redraws. */
  frame(elapsedMs: number): void {
    const reducedMotion = this.#reducedMotion.matches;
    this.#player.pass(elapsedMs, reducedMotion);
    const { run } = this.#player;
    this.#stage.draw(run.cluster, reducedMotion);
    this.#logs.draw(run.cluster, this.#tools.tool);
    this.#feed.draw(run.cluster.chronicle);
    this.#links.draw(run.cluster);
    this.#guide.draw(run);
    this.#time.draw();
    this.#requests.draw();
    this.#announceLeader(run.cluster);
  }

  /** Handles a keyboard shortcut. Returns whether the key was recognized. */
  key(key: string): boolean {
    const tool = tools.find((one) => one.key === key);
    if (tool !== undefined) this.#tools.tool = tool;
    else if (/^[1-9]$/.test(key)) this.#useTool(`n${key}`);
    else if (key === ' ') this.#time.toggle();
    else if (key === 'ArrowLeft') this.#time.step(-1);
    else if (key === 'ArrowRight') this.#time.step(1);
    else if (key === 'n') this.#requests.write();
    else if (key === 'a') this.#requests.add();
    else return false;
    return true;
  }

  #useTool(id: NodeId): void {
    this.#player.act(use(this.#tools.tool, this.#player.run.cluster, id));
  }

  #toggleLink(a: NodeId, b: NodeId): void {
    this.#player.act({ type: this.#player.run.cluster.isCut(a, b) ? 'mend' : 'cut', links: [[a, b]] });
  }

  /** Announces the leader to screen readers. */
  #announceLeader({ lastLeader }: Cluster): void {
    if (lastLeader?.state().role !== 'leader') return;
    write(this.#liveRegion, `${lastLeader.id} leads in term ${lastLeader.state().currentTerm}`);
  }
}
