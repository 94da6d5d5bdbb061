create table users (id serial primary key, email varchar(99) unique, password varchar(99), token varchar(99));
create table wallets (id serial primary key, label varchar(99), balance int not null default 0);
create table ledger (id serial, wallet int, amount int, receipt varchar(99), made timestamptz default now(), nanos bigint);
create table events (id serial primary key, title varchar(99), seats int);
create table tickets (id serial, event int, holder int, unique (event, holder));
create table vouchers (code varchar(99), used bool);
create table guards (id int, on_duty bool);
insert into vouchers values ('SPRING', false);
insert into guards values (1, true), (2, true), (3, true);
