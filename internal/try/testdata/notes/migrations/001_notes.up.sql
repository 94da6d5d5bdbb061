create table notes (
	id uuid primary key default gen_random_uuid(),
	text text not null,
	key text unique,
	made timestamptz not null default now()
);
