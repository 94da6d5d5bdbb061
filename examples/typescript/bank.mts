// Accounts that may be in different shards. No account is overdrawn, and no reader sees half a transfer.
import { hasCode, type Store } from "sequitur-kv";

const PREFIX = "account/";

/** Creates all the accounts, or none if one of them exists. */
export async function openAccounts(store: Store, amounts: Record<string, number>): Promise<void> {
  await store.write(Object.entries(amounts).map(([name, value]) => ({ key: PREFIX + name, value, ifAbsent: true })));
}

/** Moves an amount atomically, and reports whether the source account had enough money. */
export async function transfer(store: Store, from: string, to: string, amount: number): Promise<boolean> {
  try {
    await store.write([{ key: PREFIX + from, add: -amount, min: 0 }, { key: PREFIX + to, add: amount, min: 0 }]);
    return true;
  } catch (error) {
    if (hasCode(error, "not-met")) return false;
    throw error;
  }
}

/** Returns a consistent snapshot of all balances. */
export async function balances(store: Store): Promise<Record<string, number>> {
  const entries = await store.snapshot<number>(PREFIX);
  return Object.fromEntries(entries.map(({ key, value }) => [key.slice(PREFIX.length), value]));
}
