/**
 * Who is to own each shard: as evenly as can be, and with as few moves. All members compute this from the same lists, and get the same.
 * A step towards the result never changes it, so members that have seen more or fewer steps still agree.
 *
 * @param owners - by shard; `undefined` for one that is free
 * @param members - those who take shards. An owner that is not among them is leaving
 * @returns by shard; `undefined` while there are no members
 */
export function plan(owners: readonly (string | undefined)[], members: readonly string[]): (string | undefined)[] {
  const counts = new Map(members.map((member) => [member, 0]));
  for (const owner of owners) if (owner !== undefined && counts.has(owner)) counts.set(owner, counts.get(owner)! + 1);
  const [share, larger] = [Math.floor(owners.length / members.length), owners.length % members.length];
  const byName = [...members].sort();
  // The larger shares go first to those who have one already.
  const ranked = [...byName].sort((a, b) => Number(counts.get(b)! > share) - Number(counts.get(a)! > share));
  const room = new Map(ranked.map((member, rank) => [member, share + Number(rank < larger)]));
  const take = (member: string | undefined): string | undefined => {
    if (member === undefined || (room.get(member) ?? 0) === 0) return undefined;
    room.set(member, room.get(member)! - 1);
    return member;
  };
  const kept = owners.map(take);
  const places = byName.flatMap((member) => Array<string>(room.get(member)!).fill(member));
  return kept.map((owner) => owner ?? places.pop());
}
