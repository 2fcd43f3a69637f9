/**
 * Who is to own each shard: as evenly as can be, and with as few moves. All members compute this from the same lists, and get the same.
 *
 * @param owners - by shard; `undefined` for one that is free
 * @param members - those who take shards. An owner that is not among them is leaving
 * @returns by shard; `undefined` while there are no members
 */
export function plan(owners: readonly (string | undefined)[], members: readonly string[]): (string | undefined)[] {
  const counts = new Map(members.map((member) => [member, 0]));
  for (const owner of owners) if (owner !== undefined && counts.has(owner)) counts.set(owner, counts.get(owner)! + 1);
  // The larger shares go to those who have most already.
  const ranked = [...members].sort((a, b) => counts.get(b)! - counts.get(a)! || (a < b ? -1 : 1));
  const [share, larger] = [Math.floor(owners.length / members.length), owners.length % members.length];
  const room = new Map(ranked.map((member, rank) => [member, share + Number(rank < larger)]));
  const take = (member: string | undefined): string | undefined => {
    if (member === undefined || (room.get(member) ?? 0) === 0) return undefined;
    room.set(member, room.get(member)! - 1);
    return member;
  };
  const kept = owners.map(take);
  const places = ranked.flatMap((member) => Array<string>(room.get(member)!).fill(member));
  return kept.map((owner) => owner ?? places.pop());
}
