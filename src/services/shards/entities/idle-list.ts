import type { Entity } from './entity.ts';

/** The idle entities, in the order in which they are to be closed. Its links are fields of the entities. */
export class IdleList {
  oldest: Entity | undefined;
  #newest: Entity | undefined;

  /** Adds or moves an entity to the end. With the time `-Infinity`, it goes to the front. */
  set(entity: Entity, idleSince: number): void {
    this.delete(entity);
    entity.idleSince = idleSince;
    const [older, newer] = idleSince === -Infinity ? [undefined, this.oldest] : [this.#newest, undefined];
    this.#link(older, entity);
    this.#link(entity, newer);
  }

  delete(entity: Entity): void {
    if (entity.older === undefined && this.oldest !== entity) return;
    this.#link(entity.older, entity.newer);
    entity.older = entity.newer = undefined;
  }

  #link(older: Entity | undefined, newer: Entity | undefined): void {
    if (older === undefined) this.oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
  }
}
