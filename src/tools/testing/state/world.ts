import { seededRandom, streamOf } from '../../../base/core/random.js';
import { FaultyNetwork } from './network.js';
import type { Settings } from './options.js';
import { TimeDriver } from './time-driver.js';
import { Timeline } from './timeline.js';

/** What the members and clients of one test share. */
export class World {
  readonly settings: Settings;
  readonly timeline: Timeline;
  readonly driver: TimeDriver;
  readonly network: FaultyNetwork;

  /** @param isLikeTcp - see {@link FaultyNetwork} */
  constructor(settings: Settings, isLikeTcp = false) {
    this.settings = settings;
    this.timeline = new Timeline(settings.wallMs, settings.electionTimeoutMs);
    this.driver = new TimeDriver(this.timeline);
    this.network = new FaultyNetwork(settings.ids, this.timeline.protocolClock, this.random('network'), isLikeTcp);
  }

  /** Something has happened, so the time after it is not idle. */
  note(_event: string): void {
    this.timeline.noteActivity();
  }

  /** A seeded generator for one purpose, so that draws for one do not shift those for another. */
  random(purpose: string): () => number {
    return seededRandom(this.settings.seed, streamOf(purpose));
  }
}
