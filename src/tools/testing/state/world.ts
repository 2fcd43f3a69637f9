import { seededRandom, streamOf } from '../../../base/core/random.js';
import { FaultyNetwork } from './network.js';
import type { Settings } from './options.js';
import { TimeDriver } from './time-driver.js';
import { APP_LEAP_SHARE, Timeline } from './timeline.js';

/** What the members and clients of one test share. */
export class World {
  readonly settings: Settings;
  readonly timeline: Timeline;
  readonly driver: TimeDriver;
  readonly network: FaultyNetwork;

  /** @param isApp - an app has a network like TCP, and longer leaps */
  constructor(settings: Settings, isApp = false) {
    this.settings = settings;
    this.timeline = new Timeline(settings.wallMs, settings.electionTimeoutMs, isApp ? APP_LEAP_SHARE : undefined);
    this.driver = new TimeDriver(this.timeline);
    this.network = new FaultyNetwork(settings.ids, this.timeline.protocolClock, this.random('network'), isApp);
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
