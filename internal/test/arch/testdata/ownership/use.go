package ownership

func use(any) {}
