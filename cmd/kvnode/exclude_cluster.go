package main

import "strconv"

const excludeCluster = "exclude-cluster"

// excludeClusterSetting returns the setting that isolates a recovered cluster from the one that it replaces.
func excludeClusterSetting(ids *[]string) []setting {
	return []setting{{excludeCluster, ids, "never join the clusters with these comma-separated `IDS`, as printed by kvnode recover; use the same value on all nodes"}}
}

// excludedClusters returns the value of --exclude-cluster.
func (s settingSource) excludedClusters() (ids []uint64, err error) {
	var texts []string
	if err := s.parseIntoFields(excludeClusterSetting(&texts)); err != nil {
		return nil, err
	}
	for _, text := range texts {
		id, err := strconv.ParseUint(text, 16, 64)
		if err != nil || len(text) != 16 {
			return nil, s.invalidValueError(excludeCluster, "cluster ids of 16 hexadecimal digits are expected")
		}
		ids = append(ids, id)
	}
	return ids, nil
}
